/** Detail panel for the selected person, with the dialogs that offboard and restore them. */

import type { Person } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { ImpactLists } from "@/pages/keys/impact";
import { Button, CloseButton } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableId } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { ReasonField } from "@/ui/reason-field";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

interface Props {
  person: Person;
  close: () => void;
}

export function PersonPanel({ person, close }: Props) {
  const { people: text } = words;
  const { offboardedAt } = person;
  const [dialog, setDialog] = useState<"offboard" | "restore">();
  const closeDialog = () => setDialog(undefined);
  return (
    <Panel
      title={<UntrustedText truncate="lines" text={person.name} />}
      aside={<CloseButton close={close} />}
    >
      <PanelBody className="grid grid-cols-1 gap-4">
        <DescriptionList
          items={[
            [text.id, <CopyableId key="id" value={person.id} />],
            [text.roles, person.roles.join(", ")],
            [text.issuer, <UntrustedText key="issuer" text={person.issuer} />],
            [text.subject, <UntrustedText key="subject" text={person.subject} />],
            [text.signedIn, <FormattedTimestamp key="signedIn" at={person.signedInAt} />],
            [
              text.offboarded,
              offboardedAt ? <FormattedTimestamp key="offboarded" at={offboardedAt} /> : undefined,
            ],
          ]}
        />
        {offboardedAt && <PersonImpact person={person} />}
        <div>
          {offboardedAt ? (
            <Button onClick={() => setDialog("restore")}>{words.restore.open}</Button>
          ) : (
            <Button kind="danger" onClick={() => setDialog("offboard")}>
              {words.offboard.open}
            </Button>
          )}
        </div>
      </PanelBody>
      {dialog === "offboard" && <OffboardDialog person={person} close={closeDialog} />}
      {dialog === "restore" && <RestoreDialog person={person} close={closeDialog} />}
    </Panel>
  );
}

function PersonImpact({ person: { id, offboardedAt } }: Pick<Props, "person">) {
  const query = useApiQuery("getPersonImpact", { id }, { keepPrevious: false });
  return (
    <QueryStateView query={query} resourceName={words.impact.noun}>
      {(impact) => (
        <ImpactLists impact={impact} hasEnded={Boolean(offboardedAt)} labels={words.impact} />
      )}
    </QueryStateView>
  );
}

function OffboardDialog({ person, close }: Props) {
  const { offboard: text } = words;
  const { id } = person;
  const name = formatInlineName(person.name);
  const [input, setInput] = useState("");
  const reason = input.trim() || undefined;
  const isOwn = useSession(({ session }) => session?.personId === id);
  const offboard = useApiMutation("offboardPerson", {
    invalidates: ["listPeople", "listSessions", "getPersonImpact", "listHooks", "listWebhooks"],
    successMessage: () => text.done(name),
    errorMessage: text.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.title(name)}
      confirmLabel={text.open}
      onConfirm={() => offboard.mutate({ id, body: { reason } }, { onSuccess: close })}
      isRunning={offboard.isPending}
      isDestructive
      command={wcdnCommand("team offboard", [id], { reason })}
    >
      <div className="grid grid-cols-1 gap-3">
        <p>{text.detail}</p>
        {isOwn && <p className="font-semibold text-destructive">{text.ownWarning}</p>}
        <PersonImpact person={person} />
        <ReasonField label={text.reason} hint={text.reasonHint} value={input} onChange={setInput} />
      </div>
    </ConfirmDialog>
  );
}

function RestoreDialog({ person, close }: Props) {
  const { restore: text } = words;
  const name = formatInlineName(person.name);
  const restore = useApiMutation("restorePerson", {
    invalidates: ["listPeople", "getPersonImpact"],
    successMessage: () => text.done(name),
    errorMessage: text.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.title(name)}
      confirmLabel={text.open}
      onConfirm={() => restore.mutate({ id: person.id }, { onSuccess: close })}
      isRunning={restore.isPending}
      command={wcdnCommand("team people restore", [person.id])}
    >
      {text.detail}
    </ConfirmDialog>
  );
}
