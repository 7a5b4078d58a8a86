/** The root route: the app layout for signed-in users, and the sign-in form for everyone else. */

import {
  createRootRoute,
  Link,
  Outlet,
  retainSearchParams,
  useLocation,
} from "@tanstack/react-router";
import { Compass } from "lucide-react";
import { useDeferredValue } from "react";
import { useRecoveredKey } from "@/api/credential";
import { useSession } from "@/api/session";
import { parseViewFilter, type ViewFilter } from "@/api/view";
import { AppLayout } from "@/shell/layout";
import { SignIn } from "@/shell/sign-in";
import { words } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PendingSecret } from "@/ui/one-time-secret/store";
import { Panel } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { Toasts } from "@/ui/toast";

export const Route = createRootRoute({
  validateSearch: (search): ViewFilter => parseViewFilter(search),
  search: { middlewares: [retainSearchParams<ViewFilter>(["region", "range"])] },
  component: RootLayout,
  notFoundComponent: NotFound,
});

useRecoveredKey.subscribe(async ({ key }) => {
  if (key) (await import("@/pages/keys/secret-dialog")).revealKeySecret(key);
});

/** The page for unattended screens, which is rendered without navigation. */
const KIOSK_PATH = "/wall";

function RootLayout() {
  const isSignedIn = useSession(({ key }) => key !== undefined);
  // Defer rendering after sign-in to keep phones responsive. Sign-out takes effect immediately.
  const isReady = useDeferredValue(isSignedIn) && isSignedIn;
  const isKiosk = useLocation().pathname === KIOSK_PATH;
  return (
    <>
      {!isSignedIn && <SignIn />}
      {isReady && isKiosk && <Outlet />}
      {isReady && !isKiosk && (
        <AppLayout>
          <Outlet />
        </AppLayout>
      )}
      <PendingSecret />
      <Toasts />
    </>
  );
}

function NotFound() {
  const home = (
    <Link to="/" className={buttonVariants()}>
      {words.home}
    </Link>
  );
  return (
    <Panel>
      <EmptyState icon={Compass} title={words.notFound} actions={home}>
        {words.notFoundDetail}
      </EmptyState>
    </Panel>
  );
}
