/** What the palette offers for what was typed: one place for each thing, by what the key may. */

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
import { useCall } from "@/api/calls";
import { pause, resume, useLive } from "@/api/live";
import { signOutAllTabs, useMay, useSession } from "@/api/session";
import { recognise } from "../recognise";
import { SECTIONS } from "../sections";
import { offered } from "../sidebar";
import { turnTheme } from "../theme";
import { words } from "../words";

export interface Command {
  id: string;
  name: string;
  note?: string;
  icon: LucideIcon;
  keys?: string;
  run: () => void;
}

export interface Group {
  value: string;
  items: Command[];
}

/** Of each kind of thing. */
const MOST = 5;

export function useCommands(text: string): Group[] {
  const navigate = useNavigate();
  const found = recognise(text);
  const isName = text.length > 1 && !found;
  const query = { q: text, limit: MOST };
  const files = useCall("listFiles", query, { enabled: useMay("listFiles") && isName });
  const vaults = useCall("listVaults", query, { enabled: useMay("listVaults") && isName });
  const nodes = useCall("listNodes", {}, { enabled: useMay("listNodes") && isName });
  const pages = usePages();
  const commands = useActions();

  return useMemo(() => {
    const fits = ({ name }: Command) => name.toLowerCase().includes(text.toLowerCase());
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
    const named = isName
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
    const groups: Group[] = [
      { value: words.palette.pasted, items: pasted },
      { value: words.palette.nodes, items: named.nodes.filter(fits).slice(0, MOST) },
      { value: words.palette.vaults, items: named.vaults },
      { value: words.palette.files, items: named.files },
      { value: words.palette.pages, items: found ? [] : pages.filter(fits) },
      { value: words.palette.commands, items: found ? [] : commands.filter(fits) },
    ];
    return groups.filter(({ items }) => items.length > 0);
  }, [text, found, isName, files.data, vaults.data, nodes.data, pages, commands, navigate]);
}

function usePages(): Command[] {
  const navigate = useNavigate();
  const scopes = useSession(({ key }) => key?.scopes);
  return useMemo(
    () =>
      offered(SECTIONS, scopes ?? []).map(({ to, name, icon, letter }) => ({
        id: to,
        name,
        icon,
        keys: `g ${letter}`,
        run: () => void navigate({ to }),
      })),
    [navigate, scopes],
  );
}

function useActions(): Command[] {
  const isPaused = useLive((live) => live.state === "paused");
  return useMemo(
    () => [
      { id: "theme", name: words.theme, icon: SunMoon, run: turnTheme },
      {
        id: "live",
        name: isPaused ? words.live.resume : words.live.pause,
        icon: CirclePlay,
        run: isPaused ? resume : pause,
      },
      { id: "sign-out", name: words.signOut, icon: LogOut, run: signOutAllTabs },
    ],
    [isPaused],
  );
}
