/** The sidebar's pages in order, each with the shortcut letter that opens it after `g`. */

import {
  Ban,
  Bell,
  ChartLine,
  Eraser,
  FileSearch,
  Folder,
  Gauge,
  KeyRound,
  type LucideIcon,
  Pin,
  ScrollText,
  Server,
  Settings,
  Upload,
  Waypoints,
  Webhook,
} from "lucide-react";
import type { Operation } from "@/api/session";
import { words } from "./words";

export interface Section {
  to: (typeof PATHS)[number];
  name: string;
  icon: LucideIcon;
  letter: string;
  /** The page is listed only if the key may call at least one of these operations. Empty means always. */
  needs: readonly Operation[];
}

/** Page paths. Each has its own file in `routes/`. */
const PATHS = [
  "/",
  "/analytics",
  "/alerts",
  "/explorer",
  "/files",
  "/uploads",
  "/purges",
  "/pins",
  "/blocks",
  "/nodes",
  "/origins",
  "/keys",
  "/webhooks",
  "/audit",
  "/settings",
] as const;

const { pages } = words;

export const GROUPS: readonly (readonly [name: string, sections: readonly Section[]])[] = [
  [
    "",
    [
      { to: "/", name: pages.overview, icon: Gauge, letter: "o", needs: [] },
      {
        to: "/analytics",
        name: pages.analytics,
        icon: ChartLine,
        letter: "y",
        needs: ["getTraffic"],
      },
      { to: "/alerts", name: pages.alerts, icon: Bell, letter: "l", needs: ["listAlerts"] },
    ],
  ],
  [
    words.groups.content,
    [
      { to: "/explorer", name: pages.explorer, icon: FileSearch, letter: "e", needs: ["getBlob"] },
      { to: "/files", name: pages.files, icon: Folder, letter: "f", needs: ["listFiles"] },
      { to: "/uploads", name: pages.uploads, icon: Upload, letter: "u", needs: ["uploadFiles"] },
    ],
  ],
  [
    words.groups.cache,
    [
      {
        to: "/purges",
        name: pages.purges,
        icon: Eraser,
        letter: "p",
        needs: ["purge", "listEvents"],
      },
      { to: "/pins", name: pages.pins, icon: Pin, letter: "i", needs: ["listPins"] },
      { to: "/blocks", name: pages.blocks, icon: Ban, letter: "b", needs: ["listBlocks"] },
    ],
  ],
  [
    words.groups.network,
    [
      { to: "/nodes", name: pages.nodes, icon: Server, letter: "n", needs: ["listNodes"] },
      {
        to: "/origins",
        name: pages.origins,
        icon: Waypoints,
        letter: "r",
        needs: ["getOriginHealth"],
      },
    ],
  ],
  [
    words.groups.access,
    [
      { to: "/keys", name: pages.keys, icon: KeyRound, letter: "k", needs: ["listKeys"] },
      {
        to: "/webhooks",
        name: pages.webhooks,
        icon: Webhook,
        letter: "w",
        needs: ["listWebhooks"],
      },
      { to: "/audit", name: pages.audit, icon: ScrollText, letter: "a", needs: ["listAudit"] },
      { to: "/settings", name: pages.settings, icon: Settings, letter: "s", needs: [] },
    ],
  ],
];

export const SECTIONS: readonly Section[] = GROUPS.flatMap(([, sections]) => sections);
