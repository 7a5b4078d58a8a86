/** Command palette results for a query: one per item, limited to what the key may access. */

import { useNavigate } from "@tanstack/react-router";
import {
  CirclePlay,
  FileSearch,
  Folder,
  FolderOpen,
  LogOut,
  type LucideIcon,
  Server,
  SunMoon,
} from "lucide-react";
import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { pauseLiveUpdates, resumeLiveUpdates, useLiveStatus } from "@/api/live";
import { signOutAllTabs, useCanCall, useSession } from "@/api/session";
import { recogniseInput, recogniseKeepingUrl } from "../recognise";
import { NAV_SECTIONS } from "../sections";
import { visibleSections } from "../sidebar";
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
  const found = useCanCall("explain") ? recogniseKeepingUrl(text) : recogniseInput(text);
  const isName = text.length > 1 && !found;
  const query = { q: text, limit: MAX_RESULTS_PER_GROUP };
  const files = useApiQuery("listFiles", query, { enabled: useCanCall("listFiles") && isName });
  const vaults = useApiQuery("listVaults", query, { enabled: useCanCall("listVaults") && isName });
  const nodes = useApiQuery("listNodes", {}, { enabled: useCanCall("listNodes") && isName });
  const pages = usePageCommands();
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
            name,
            icon: Folder,
            run: () => void navigate({ to: "/files", search: { vault: name } }),
          })),
          files: (files.data?.items ?? []).map(({ id, name, vault }) => ({
            id,
            name,
            note: vault,
            icon: FolderOpen,
            run: () => void navigate({ to: "/files", search: { vault, id } }),
          })),
        }
      : { nodes: [], vaults: [], files: [] };
    const groups: CommandGroup[] = [
      { value: words.palette.goTo, items: pasted },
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
  }, [text, found, isName, files.data, vaults.data, nodes.data, pages, commands, navigate]);
}

function usePageCommands(): Command[] {
  const navigate = useNavigate();
  const scopes = useSession(({ key }) => key?.scopes);
  return useMemo(
    () =>
      visibleSections(NAV_SECTIONS, scopes ?? []).map(({ to, name, icon, letter }) => ({
        id: to,
        name,
        icon,
        keys: `g ${letter}`,
        run: () => void navigate({ to }),
      })),
    [navigate, scopes],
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
