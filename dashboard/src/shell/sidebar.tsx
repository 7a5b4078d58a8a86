/** The navigation sidebar and the signed-in key or person. Pages that the key may not view are hidden. */

import { Link } from "@tanstack/react-router";
import { KeyRound, LogOut, UserRound } from "lucide-react";
import { minimalScopes } from "@/api/scopes";
import { signOutAllTabs, useSession } from "@/api/session";
import { Button } from "@/ui/button";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { NAV_GROUPS, type NavSection, visibleSections } from "./sections";
import { SidebarWarning } from "./sidebar-warning";
import { words } from "./words";

export function Sidebar({ onNavigate }: { onNavigate: () => void }) {
  const key = useSession((session) => session.key);
  return (
    <nav aria-label={words.main} className="flex h-full flex-col overflow-auto border-r bg-sidebar">
      <div className="flex h-12 flex-none items-center gap-2 px-4">
        <b className="logo font-[650]">WCDN</b>
        <span className="truncate text-muted-foreground">{location.hostname}</span>
      </div>
      {NAV_GROUPS.map(([group, sections]) => {
        const visible = visibleSections(key, sections);
        if (visible.length === 0) return null;
        return (
          <div key={group}>
            {group && (
              <h2 className="px-4 pt-3 pb-1 text-xs font-medium text-muted-foreground">{group}</h2>
            )}
            <ul className="px-2">
              {visible.map((section) => (
                <li key={section.to}>
                  <SidebarLink section={section} onNavigate={onNavigate} />
                </li>
              ))}
            </ul>
          </div>
        );
      })}
      <SignedInKeySummary />
    </nav>
  );
}

function SidebarLink({
  section: { to, name, icon: Icon },
  onNavigate,
}: {
  section: NavSection;
  onNavigate: () => void;
}) {
  return (
    <Link
      to={to}
      onClick={onNavigate}
      activeOptions={{ exact: to === "/", includeSearch: false }}
      className="flex h-7 items-center gap-2 rounded-sm px-2 hover:bg-muted aria-[current]:bg-card aria-[current]:font-semibold aria-[current]:shadow-[inset_2px_0_var(--primary),0_0_0_1px_var(--border)] max-lg:h-9 [&[aria-current]>svg:first-child]:text-primary"
    >
      <Icon aria-hidden className="text-muted-foreground" />
      {name}
      <SidebarWarning path={to} />
    </Link>
  );
}

function SignedInKeySummary() {
  const key = useSession((session) => session.key);
  const session = useSession((state) => state.session);
  if (!key) return null;
  const Icon = session ? UserRound : KeyRound;
  const scopeSummary = key.scopes.includes("*")
    ? words.allScopes
    : words.scopes(minimalScopes(key.scopes).length);
  return (
    <div className="sticky bottom-0 mt-auto grid grid-cols-[16px_1fr_auto] items-center gap-x-2 border-t bg-sidebar px-4 pt-2 pb-3">
      <Icon aria-hidden className="text-muted-foreground" />
      <UntrustedText truncate="line" className="font-semibold" text={key.name} />
      <Button
        kind="ghost"
        size="icon"
        aria-label={words.signOut}
        title={words.signOut}
        onClick={signOutAllTabs}
      >
        <LogOut className="size-3.5" />
      </Button>
      <small className="col-start-2 -col-end-1 truncate text-xs text-muted-foreground">
        <UntrustedText text={[...key.owners, ...key.vaults].join(", ") || key.id} /> ·{" "}
        {scopeSummary}
      </small>
      {session && (
        <small className="col-start-2 -col-end-1 text-xs text-muted-foreground">
          {words.sessionExpires} <FormattedTimestamp at={session.expiresAt} relative />
        </small>
      )}
    </div>
  );
}
