/** The sidebar's pages in order, each with the shortcut letter that opens it after `g`. */

import type { Key } from "@wcdn/client";
import {
  Ban,
  Bell,
  Building2,
  ChartLine,
  CreditCard,
  Eraser,
  FileSearch,
  Folder,
  Gauge,
  Globe,
  KeyRound,
  type LucideIcon,
  Pin,
  ScrollText,
  Server,
  Settings,
  Upload,
  Users,
  Waypoints,
  Webhook,
} from "lucide-react";
import { rejectionCode } from "@/api/permissions";
import { hasScope } from "@/api/scopes";
import { type Operation, useSession } from "@/api/session";
import { words } from "./words";

export interface NavSection {
  to: (typeof PAGE_PATHS)[number];
  name: string;
  icon: LucideIcon;
  letter: string;
  /** The page is listed only if the key may call at least one of these operations. Empty means always. */
  requiredOperations: readonly Operation[];
  /** A scope that the key needs in addition. */
  requiredScope?: string;
  /** Whether the page is also listed for everyone who has a session, whatever their scopes. */
  isForSessions?: boolean;
}

/** Page paths. Each has its own file in `routes/`. */
const PAGE_PATHS = [
  "/",
  "/analytics",
  "/usage",
  "/alerts",
  "/explorer",
  "/files",
  "/uploads",
  "/sites",
  "/purges",
  "/pins",
  "/blocks",
  "/nodes",
  "/origins",
  "/tenants",
  "/team",
  "/keys",
  "/webhooks",
  "/audit",
  "/settings",
] as const;

const { pages } = words;

export const NAV_GROUPS: readonly (readonly [name: string, sections: readonly NavSection[]])[] = [
  [
    "",
    [
      { to: "/", name: pages.overview, icon: Gauge, letter: "o", requiredOperations: [] },
      {
        to: "/sites",
        name: pages.sites,
        icon: Globe,
        letter: "t",
        requiredOperations: ["listSites"],
      },
      {
        to: "/files",
        name: pages.files,
        icon: Folder,
        letter: "f",
        requiredOperations: ["listFiles"],
      },
      {
        to: "/uploads",
        name: pages.uploads,
        icon: Upload,
        letter: "u",
        requiredOperations: ["uploadFiles"],
        // A deploy key may also call `uploadFiles`, but only for the files of a site.
        requiredScope: "files:upload",
      },
      {
        to: "/analytics",
        name: pages.analytics,
        icon: ChartLine,
        letter: "y",
        requiredOperations: ["getTraffic"],
      },
      {
        to: "/usage",
        name: pages.usage,
        icon: CreditCard,
        letter: "c",
        requiredOperations: ["getUsageSummary"],
      },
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
        requiredOperations: ["purge", "listEvents"],
      },
      { to: "/pins", name: pages.pins, icon: Pin, letter: "i", requiredOperations: ["listPins"] },
      {
        to: "/blocks",
        name: pages.blocks,
        icon: Ban,
        letter: "b",
        requiredOperations: ["listBlocks"],
      },
      {
        to: "/explorer",
        name: pages.explorer,
        icon: FileSearch,
        letter: "e",
        requiredOperations: ["getBlob", "explainUrl"],
      },
    ],
  ],
  [
    words.groups.network,
    [
      {
        to: "/nodes",
        name: pages.nodes,
        icon: Server,
        letter: "n",
        requiredOperations: ["listNodes"],
      },
      {
        to: "/origins",
        name: pages.origins,
        icon: Waypoints,
        letter: "r",
        requiredOperations: ["getOriginHealth"],
      },
      {
        to: "/alerts",
        name: pages.alerts,
        icon: Bell,
        letter: "l",
        requiredOperations: ["listAlerts"],
      },
    ],
  ],
  [
    words.groups.account,
    [
      {
        to: "/tenants",
        name: pages.tenants,
        icon: Building2,
        letter: "d",
        requiredOperations: ["listTenants"],
      },
      {
        to: "/team",
        name: pages.team,
        icon: Users,
        letter: "m",
        requiredOperations: ["listPeople"],
        isForSessions: true,
      },
      {
        to: "/keys",
        name: pages.keys,
        icon: KeyRound,
        letter: "k",
        requiredOperations: ["listKeys"],
      },
      {
        to: "/webhooks",
        name: pages.webhooks,
        icon: Webhook,
        letter: "w",
        requiredOperations: ["listWebhooks"],
      },
      {
        to: "/audit",
        name: pages.audit,
        icon: ScrollText,
        letter: "a",
        requiredOperations: ["listAudit"],
      },
      {
        to: "/settings",
        name: pages.settings,
        icon: Settings,
        letter: "s",
        requiredOperations: [],
      },
    ],
  ],
];

export const NAV_SECTIONS: readonly NavSection[] = NAV_GROUPS.flatMap(([, sections]) => sections);

/** Returns the sections that a key may view. */
export function visibleSections(key: Key | undefined, sections = NAV_SECTIONS): NavSection[] {
  const hasSession = useSession.getState().session !== undefined;
  return sections.filter(({ requiredOperations: operations, requiredScope, isForSessions }) => {
    if (isForSessions && hasSession) return true;
    return (
      (operations.length === 0 || operations.some((name) => !rejectionCode(key, name))) &&
      (!requiredScope || hasScope(key?.scopes ?? [], requiredScope))
    );
  });
}
