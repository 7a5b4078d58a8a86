/** The sign-in form, which offers the identity provider, takes an API key, and explains why either failed. */

import { type FormEvent, useCallback, useEffect, useRef, useState } from "react";
import { clearSignInLinkKey, getSignInLinkKey, isAutoSignInHost } from "@/api/link-key";
import { finishProviderSignIn } from "@/api/provider";
import { clearProviderResponse, getProviderResponse } from "@/api/provider-response";
import { isSessionEnded, signIn, signOutIfRejected, storedKey, useSession } from "@/api/session";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input } from "@/ui/field";
import { Notice } from "@/ui/notice";
import { ProviderSignIn, useSignInOptions } from "./provider-sign-in";
import { words } from "./words";

/** Focuses the input, which is the only field on the page. */
const focusOnMount = (input: HTMLInputElement | null) => input?.focus();

/** Finishes the sign-in if the provider has just returned the browser. */
function useProviderResponse() {
  const [response] = useState(getProviderResponse);
  const [result, setResult] = useState<{ roles?: string[]; error?: Error }>();
  // A code is valid once, and strict mode runs effects twice.
  const hasStarted = useRef(false);
  useEffect(() => {
    if (!response || hasStarted.current) return;
    hasStarted.current = true;
    clearProviderResponse();
    finishProviderSignIn(response).then(
      (roles) => setResult({ roles }),
      (error) => setResult({ error }),
    );
  }, [response]);
  const hasResponse = response !== undefined;
  return { hasResponse, isPending: hasResponse && !result, ...result };
}

export function SignIn() {
  const provider = useProviderResponse();
  const { hasResponse } = provider;
  const hasSessionEnded = useSession((state) => state.hasSessionEnded);
  // A key from an untrusted link, which the user must confirm. After a reload, the tab uses its previous key.
  const [untrustedKey] = useState(() => (isAutoSignInHost() ? undefined : getSignInLinkKey()));
  const [text, setText] = useState(untrustedKey ?? "");
  const [problem, setProblem] = useState<string>();
  // Sign-in starts automatically with a key from a link, or with the stored key after a reload.
  const [isSigningIn, setSigningIn] = useState(
    () => !untrustedKey && !hasResponse && (getSignInLinkKey() ?? storedKey()) !== undefined,
  );
  const attemptSignIn = useCallback(async (key: string, operation: "signIn" | "getCaller") => {
    const isFromLink = key === getSignInLinkKey();
    setSigningIn(true);
    try {
      await signIn(key, operation);
    } catch (error) {
      const isStoredSession = isSessionEnded(error) && key === storedKey();
      signOutIfRejected(error);
      const reason = error instanceof Error ? error.message : words.signIn.rejected;
      if (!isStoredSession) setProblem(isFromLink ? words.signIn.linkFailed(reason) : reason);
      setSigningIn(false);
    }
  }, []);
  useEffect(() => {
    if (untrustedKey || hasResponse) return clearSignInLinkKey();
    const [keyFromLink, stored] = [getSignInLinkKey(), storedKey()];
    if (keyFromLink) void attemptSignIn(keyFromLink, "signIn");
    else if (stored) void attemptSignIn(stored, "getCaller");
  }, [attemptSignIn, untrustedKey, hasResponse]);
  const isHidden = provider.isPending || (isSigningIn && !text);
  const options = useSignInOptions(!isHidden);
  if (isHidden) return null;
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void attemptSignIn(text.trim(), "signIn");
  };
  return (
    <main className="mx-auto grid max-w-[440px] gap-6 px-4 pt-[18vh]">
      <form onSubmit={submit} className="grid gap-4 rounded-md border bg-card p-6">
        <h1 className="logo text-xl">WCDN</h1>
        {hasSessionEnded && <Notice tone="warn">{words.signIn.sessionEnded}</Notice>}
        {provider.error && (
          <ErrorNotice title={words.signIn.provider.failed} error={provider.error} />
        )}
        <ProviderSignIn options={options} roles={provider.roles} />
        <Field
          label={words.signIn.label}
          hint={untrustedKey ? words.signIn.untrustedLinkHint : words.signIn.hint}
          problem={problem}
        >
          {(control) => (
            <Input
              {...control}
              ref={focusOnMount}
              type="password"
              autoComplete="off"
              spellCheck={false}
              placeholder="wcdn_…"
              value={text}
              onChange={(event) => setText(event.target.value)}
            />
          )}
        </Field>
        <Button
          kind={options?.provider ? "default" : "primary"}
          type="submit"
          disabled={isSigningIn || text.trim() === ""}
        >
          {words.signIn.action}
        </Button>
      </form>
      <section className="grid gap-2 px-6" hidden={Boolean(options?.provider)}>
        <h2>{words.signIn.noKeyTitle}</h2>
        <p className="text-muted-foreground">{words.signIn.firstKeyHelp}</p>
        <CopyableCommand>wcdn-control-plane create-key me</CopyableCommand>
      </section>
    </main>
  );
}
