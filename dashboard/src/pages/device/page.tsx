/** The page on which a person approves `wcdn login --sso`. The code is never read from the URL: a link could be phishing. */

import type { PendingLogin, Session } from "@wcdn/client";
import { Ban, Check, Lock } from "lucide-react";
import { type FormEvent, useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useSession } from "@/api/session";
import { ProviderSignIn, useSignInOptions } from "@/shell/provider-sign-in";
import { Button } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input } from "@/ui/field";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

export function DevicePage() {
  const session = useSession((state) => state.session);
  return (
    <>
      <PageHeader name={words.title} summary={words.summary} />
      <Panel className="max-w-[440px]">
        {session?.personId ? <LoginForm session={session} /> : <SessionRequired />}
      </Panel>
    </>
  );
}

function SessionRequired() {
  const options = useSignInOptions();
  return (
    <EmptyState
      icon={Lock}
      title={words.needsSession}
      actions={<ProviderSignIn options={options} />}
    >
      {words.needsSessionDetail}
    </EmptyState>
  );
}

function LoginForm({ session }: { session: Session }) {
  const [text, setText] = useState("");
  // Not a query, because each wrong code counts against a limit and must not be refetched.
  const lookup = useApiMutation("getLogin");
  const code = text.trim().toUpperCase();
  if (lookup.data) return <Approval code={code} login={lookup.data} session={session} />;
  const submit = (event: FormEvent) => {
    event.preventDefault();
    lookup.mutate({ id: code });
  };
  return (
    <PanelBody>
      <form onSubmit={submit} className="grid gap-3">
        <Field label={words.code} hint={words.codeHint} problem={lookup.error?.message}>
          {(control) => (
            <Input
              {...control}
              className="font-mono uppercase"
              autoComplete="off"
              autoCapitalize="characters"
              spellCheck={false}
              readOnly={lookup.isPending}
              value={text}
              onChange={(event) => setText(event.target.value)}
            />
          )}
        </Field>
        <Button kind="primary" type="submit" disabled={code === "" || lookup.isPending}>
          {words.next}
        </Button>
      </form>
    </PanelBody>
  );
}

interface ApprovalProps {
  code: string;
  login: PendingLogin;
  session: Session;
}

function Approval({ code, login, session }: ApprovalProps) {
  const approval = useApiMutation("approveLogin");
  const respond = (approve: boolean) => approval.mutate({ id: code, body: { approve } });
  if (approval.isSuccess) {
    const { approve } = approval.variables.body;
    return (
      <div role="status">
        <EmptyState icon={approve ? Check : Ban} title={approve ? words.approved : words.denied}>
          {approve ? words.approvedDetail : words.deniedDetail}
        </EmptyState>
      </div>
    );
  }
  return (
    <PanelBody className="grid gap-3">
      <DescriptionList
        items={[
          [words.code, code],
          [words.address, login.address ?? words.unknownAddress],
          [words.role, session.role],
          [words.sessionExpires, <FormattedTimestamp key="expiry" at={session.expiresAt} />],
        ]}
      />
      <Notice tone="warn">{words.warning}</Notice>
      {approval.error && <ErrorNotice error={approval.error} />}
      <div className="flex flex-wrap gap-2">
        <Button kind="primary" disabled={approval.isPending} onClick={() => respond(true)}>
          {words.approve}
        </Button>
        <Button disabled={approval.isPending} onClick={() => respond(false)}>
          {words.deny}
        </Button>
      </div>
    </PanelBody>
  );
}
