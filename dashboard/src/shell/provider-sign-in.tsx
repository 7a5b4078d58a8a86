/** The button that signs in with the OpenID Connect provider, or one button for each role to choose from. */

import type { SignInOptions } from "@wcdn/client";
import { useEffect, useState } from "react";
import { currentPath, startProviderSignIn } from "@/api/provider";
import { anonymousClient } from "@/api/session";
import { Button, buttonVariants } from "@/ui/button";
import { ErrorNotice } from "@/ui/error-notice";
import { words } from "./words";

const { provider: text } = words.signIn;

/** Returns the ways to sign in. Undefined while they load, and if the request fails, which must not block API keys. */
export function useSignInOptions(enabled = true): SignInOptions | undefined {
  const [options, setOptions] = useState<SignInOptions>();
  useEffect(() => {
    if (!enabled) return;
    anonymousClient()
      .call("getSignInOptions")
      .then(setOptions, () => {});
  }, [enabled]);
  return options;
}

interface Props {
  options: SignInOptions | undefined;
  /** The roles of a person who has several. */
  roles?: readonly string[];
}

export function ProviderSignIn({ options, roles = [] }: Props) {
  const [error, setError] = useState<Error>();
  const start = (role?: string) => {
    setError(undefined);
    startProviderSignIn(role).catch(setError);
  };
  const failure = error && <ErrorNotice title={text.startFailed} error={error} />;
  if (roles.length > 0) {
    return (
      <div className="grid gap-2">
        <h2>{text.chooseRole}</h2>
        <p className="text-muted-foreground">{text.chooseRoleDetail}</p>
        {roles.map((role) => (
          <Button key={role} onClick={() => start(role)}>
            {role}
          </Button>
        ))}
        {failure}
      </div>
    );
  }
  if (!options?.provider) return null;
  const label = text.action(options.provider);
  const { origin } = new URL(options.dashboardUrl ?? window.location.href);
  // The provider returns to the configured origin, which cannot read this origin's session storage.
  if (origin !== window.location.origin) {
    return (
      <div className="grid gap-1">
        <a href={origin + currentPath()} className={buttonVariants({ kind: "primary" })}>
          {label}
        </a>
        <p className="text-xs text-muted-foreground">{text.otherOrigin(origin)}</p>
      </div>
    );
  }
  return (
    <div className="grid gap-2">
      <Button kind="primary" onClick={() => start()}>
        {label}
      </Button>
      {failure}
    </div>
  );
}
