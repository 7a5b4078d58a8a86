/** Command palette results for a query: one per item, limited to what the key may access. */

import { useNavigate } from "@tanstack/react-router";
import {
  CirclePlay,
  FileSearch,
  Folder,
  FolderOpen,
  Globe,
  LogOut,
  type LucideIcon,
  Server,
  SunMoon,
} from "lucide-react";
import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { pauseLiveUpdates, resumeLiveUpdates, useLiveStatus } from "@/api/live";
import { signOutAllTabs, useCanCall, useSession } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { recogniseInput, recogniseKeepingUrl } from "../recognise";
import { visibleSections } from "../sections";
import { toggleTheme } from "../theme";
import { words } from "../words";

export interface Command {
  id: string;
  name: string;
  note?: string;
  icon: LucideIcon;
  keys?: string;
  run: () => void;
}

export interface CommandGroup {
  value: string;
  items: Command[];
}

/** Maximum number of results of each kind. */
const MAX_RESULTS_PER_GROUP = 5;

export function useCommands(text: string): CommandGroup[] {
  const navigate = useNavigate();
  const pages = usePageCommands();
  const input = useCanCall("explain") ? recogniseKeepingUrl(text) : recogniseInput(text);
  const found = pages.some(({ id }) => id === input?.to) ? input : undefined;
  const isName = text.length > 1 && !found;
  const sites = useSiteCommands(text);
  const query = { q: text, limit: MAX_RESULTS_PER_GROUP, excludeSites: true };
  const files = useApiQuery("listFiles", query, { enabled: useCanCall("listFiles") && isName });
  const vaults = useApiQuery("listVaults", query, { enabled: useCanCall("listVaults") && isName });
  const nodes = useApiQuery("listNodes", {}, { enabled: useCanCall("listNodes") && isName });
  const commands = useActionCommands();

  return useMemo(() => {
    const matches = ({ name }: Command) => name.toLowerCase().includes(text.toLowerCase());
    const pasted: Command[] = found
      ? [
          {
            id: found.id,
            name: words.palette.openKind(found.kind, found.id),
            icon: FileSearch,
            run: () => void navigate({ to: found.to, search: found.search }),
          },
        ]
      : [];
    const nameMatches = isName
      ? {
          nodes: (nodes.data?.items ?? []).slice(0, 100).map(({ node, region }) => ({
            id: `node ${node}`,
            name: node,
            note: region,
            icon: Server,
            run: () => void navigate({ to: "/nodes", search: { node } }),
          })),
          vaults: (vaults.data?.items ?? []).map(({ id, name }) => ({
            id,
            name: escapeInvisible(name),
            icon: Folder,
            run: () => void navigate({ to: "/files", search: { vault: name } }),
          })),
          files: (files.data?.items ?? []).map(({ id, name, vault }) => ({
            id,
            name: escapeInvisible(name),
            note: escapeInvisible(vault),
            icon: FolderOpen,
            run: () => void navigate({ to: "/files", search: { vault, id } }),
          })),
        }
      : { nodes: [], vaults: [], files: [] };
    const groups: CommandGroup[] = [
      { value: words.palette.goTo, items: pasted },
      { value: words.pages.sites, items: sites },
      {
        value: words.palette.nodes,
        items: nameMatches.nodes.filter(matches).slice(0, MAX_RESULTS_PER_GROUP),
      },
      { value: words.palette.vaults, items: nameMatches.vaults },
      { value: words.palette.files, items: nameMatches.files },
      { value: words.palette.pages, items: found ? [] : pages.filter(matches) },
      { value: words.palette.commands, items: found ? [] : commands.filter(matches) },
    ];
    return groups.filter(({ items }) => items.length > 0);
  }, [text, found, isName, sites, files.data, vaults.data, nodes.data, pages, commands, navigate]);
}

/** Finds sites by name, custom domain or URL. */
function useSiteCommands(text: string): Command[] {
  const navigate = useNavigate();
  const [host = ""] = text
    .toLowerCase()
    .replace(/^https?:\/\//, "")
    .split(/[/:?#]/);
  const enabled = useCanCall("listSites") && host.length > 1;
  // Sites are listed first, so Enter would open a match for the previous text.
  const matches = useApiQuery(
    "listSites",
    { q: host, limit: MAX_RESULTS_PER_GROUP },
    { enabled, keepPrevious: false },
  );
  // The API does not search a site's default host name, whose first label is the site's name.
  const [label = ""] = host.split(".");
  const byLabel = useApiQuery("listSites", { q: label }, { enabled: enabled && label !== host });
  return useMemo(() => {
    if (!enabled) return [];
    const sites = matches.data?.items.length
      ? matches.data.items
      : (byLabel.data?.items ?? []).filter(({ url }) => url?.includes(`//${host}`));
    return sites.map(({ name, domains, url }) => ({
      id: `site ${name}`,
      name,
      note: domains.find((domain) => domain.includes(host)) ?? url ?? undefined,
      icon: Globe,
      run: () => void navigate({ to: "/sites", search: { site: name } }),
    }));
  }, [enabled, host, matches.data, byLabel.data, navigate]);
}

function usePageCommands(): Command[] {
  const navigate = useNavigate();
  const key = useSession((session) => session.key);
  return useMemo(
    () =>
      visibleSections(key).map(({ to, name, icon, letter }) => ({
        id: to,
        name,
        icon,
        keys: `g ${letter}`,
        run: () => void navigate({ to }),
      })),
    [navigate, key],
  );
}

function useActionCommands(): Command[] {
  const isPaused = useLiveStatus((live) => live.state === "paused");
  return useMemo(
    () => [
      { id: "theme", name: words.theme, icon: SunMoon, run: toggleTheme },
      {
        id: "live",
        name: isPaused ? words.live.resume : words.live.pause,
        icon: CirclePlay,
        run: isPaused ? resumeLiveUpdates : pauseLiveUpdates,
      },
      { id: "sign-out", name: words.signOut, icon: LogOut, run: signOutAllTabs },
    ],
    [isPaused],
  );
}
