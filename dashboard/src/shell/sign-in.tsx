/** The sign-in form, which takes an API key and explains why one is rejected. */

import { ApiError } from "@wcdn/client";
import { type FormEvent, useCallback, useEffect, useState } from "react";
import { clearSignInLinkKey, getSignInLinkKey, isAutoSignInHost } from "@/api/link-key";
import { signIn, signOut, storedKey } from "@/api/session";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Field, Input } from "@/ui/field";
import { words } from "./words";

/** Focuses the input, which is the only field on the page. */
const focusOnMount = (input: HTMLInputElement | null) => input?.focus();

export function SignIn() {
  // A key from an untrusted link, which the user must confirm. After a reload, the tab uses its previous key.
  const [untrustedKey] = useState(() => (isAutoSignInHost() ? undefined : getSignInLinkKey()));
  const [text, setText] = useState(untrustedKey ?? "");
  const [problem, setProblem] = useState<string>();
  // Sign-in starts automatically with a key from a link, or with the stored key after a reload.
  const [isSigningIn, setSigningIn] = useState(
    () => !untrustedKey && (getSignInLinkKey() ?? storedKey()) !== undefined,
  );
  const attemptSignIn = useCallback(async (key: string, operation: "signIn" | "getCaller") => {
    const isFromLink = key === getSignInLinkKey();
    setSigningIn(true);
    try {
      await signIn(key, operation);
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) signOut();
      const reason = error instanceof Error ? error.message : words.signIn.rejected;
      setProblem(isFromLink ? words.signIn.linkFailed(reason) : reason);
      setSigningIn(false);
    }
  }, []);
  useEffect(() => {
    if (untrustedKey) return clearSignInLinkKey();
    const [keyFromLink, stored] = [getSignInLinkKey(), storedKey()];
    if (keyFromLink) void attemptSignIn(keyFromLink, "signIn");
    else if (stored) void attemptSignIn(stored, "getCaller");
  }, [attemptSignIn, untrustedKey]);
  if (isSigningIn && !text) return null;
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void attemptSignIn(text.trim(), "signIn");
  };
  return (
    <main className="mx-auto grid max-w-[440px] gap-6 px-4 pt-[18vh]">
      <form onSubmit={submit} className="grid gap-4 rounded-md border bg-card p-6">
        <h1 className="logo text-xl">WCDN</h1>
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
        <Button kind="primary" type="submit" disabled={isSigningIn || text.trim() === ""}>
          {words.signIn.action}
        </Button>
      </form>
      <section className="grid gap-2 px-6">
        <h2>{words.signIn.noKeyTitle}</h2>
        <p className="text-muted-foreground">{words.signIn.firstKeyHelp}</p>
        <CopyableCommand>wcdn-control-plane create-key me</CopyableCommand>
      </section>
    </main>
  );
}
