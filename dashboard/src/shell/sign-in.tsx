/** The sign-in form, which takes an API key and explains why one is rejected. */

import { ApiError } from "@wcdn/client";
import { type FormEvent, useCallback, useEffect, useState } from "react";
import { clearLinkKey, isTrustedHost, linkKey } from "@/api/link-key";
import { signIn, signOut, storedKey } from "@/api/session";
import { Button } from "@/ui/button";
import { CopyLine } from "@/ui/copy";
import { Field, Input } from "@/ui/field";
import { words } from "./words";

/** Focuses the input, which is the only field on the page. */
const focus = (input: HTMLInputElement | null) => input?.focus();

export function SignIn() {
  // A key from an untrusted link, which the user must confirm. After a reload, the tab uses its previous key.
  const [offered] = useState(() => (isTrustedHost() ? undefined : linkKey()));
  const [text, setText] = useState(offered ?? "");
  const [problem, setProblem] = useState<string>();
  // Sign-in starts automatically with a key from a link, or with the stored key after a reload.
  const [isAsking, setAsking] = useState(
    () => !offered && (linkKey() ?? storedKey()) !== undefined,
  );
  const ask = useCallback(async (key: string, by: "signIn" | "getCaller") => {
    const isOfLink = key === linkKey();
    setAsking(true);
    try {
      await signIn(key, by);
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) signOut();
      const why = error instanceof Error ? error.message : words.signIn.refused;
      setProblem(isOfLink ? words.signIn.ofLink(why) : why);
      setAsking(false);
    }
  }, []);
  useEffect(() => {
    if (offered) return clearLinkKey();
    const [brought, kept] = [linkKey(), storedKey()];
    if (brought) void ask(brought, "signIn");
    else if (kept) void ask(kept, "getCaller");
  }, [ask, offered]);
  if (isAsking && !text) return null;
  const submit = (event: FormEvent) => {
    event.preventDefault();
    void ask(text.trim(), "signIn");
  };
  return (
    <main className="mx-auto grid max-w-[440px] gap-6 px-4 pt-[18vh]">
      <form onSubmit={submit} className="grid gap-4 rounded-md border bg-card p-6">
        <h1 className="text-xl">WCDN</h1>
        <Field
          label={words.signIn.label}
          hint={offered ? words.signIn.offered : words.signIn.hint}
          problem={problem}
        >
          {(control) => (
            <Input
              {...control}
              ref={focus}
              type="password"
              autoComplete="off"
              spellCheck={false}
              placeholder="wcdn_…"
              value={text}
              onChange={(event) => setText(event.target.value)}
            />
          )}
        </Field>
        <Button kind="main" type="submit" disabled={isAsking || text.trim() === ""}>
          {words.signIn.action}
        </Button>
      </form>
      <section className="grid gap-2 px-6">
        <h2>{words.signIn.none}</h2>
        <p className="text-muted-foreground">{words.signIn.first}</p>
        <CopyLine>wcdn-control-plane create-key me</CopyLine>
      </section>
    </main>
  );
}
