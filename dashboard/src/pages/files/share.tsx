/** Panel with a vault's members and invitations. */

import type { Invitation, Member, Vault } from "@wcdn/client";
import { X } from "lucide-react";
import { type FormEvent, type ReactNode, useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { escapeInvisible } from "@/format/escape";
import { shellQuote } from "@/format/shell";
import { formatDate } from "@/format/times";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Input, Select } from "@/ui/field";
import { revealSecret } from "@/ui/one-time-secret";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

export function VaultMembers({ vault: { id, name, encrypted } }: { vault: Vault }) {
  const members = useApiQuery("listMembers", { id });
  const invitations = useApiQuery("listInvitations", { id });
  const remove = useApiMutation("removeMember", {
    invalidates: ["listMembers"],
    successMessage: () => words.memberRemoved,
    errorMessage: words.membersFailed,
  });
  const revokeInvitation = useApiMutation("deleteInvitation", {
    invalidates: ["listInvitations"],
    successMessage: () => words.invitationRevoked,
    errorMessage: words.membersFailed,
  });
  // Only the vault's owners may list its members.
  if (!members.data) return null;
  return (
    <Panel title={words.members}>
      {members.data.items.length === 0 && (
        <PanelBody className="text-muted-foreground">{words.noMembers}</PanelBody>
      )}
      <ul className="divide-y">
        {members.data.items.map((member) => (
          <MemberRow
            key={member.keyId}
            label={words.removeMember(escapeInvisible(member.key))}
            remove={() => remove.mutate({ id, key: member.keyId })}
            detail={describeMembership(member)}
          >
            <UntrustedText truncate="line" text={member.key} />
          </MemberRow>
        ))}
        {invitations.data?.items.map((invitation) => (
          <MemberRow
            key={invitation.id}
            label={words.revokeInvitation}
            remove={() => revokeInvitation.mutate({ id, invitation: invitation.id })}
            detail={describeMembership({ role: invitation.role, until: invitation.expiresAt })}
          >
            {words.invitation(invitation.uses)}
          </MemberRow>
        ))}
      </ul>
      <PanelBody className="border-t">
        {encrypted ? (
          <div className="grid grid-cols-[minmax(0,1fr)] gap-1 text-xs text-muted-foreground">
            {words.encryptedMembersHint}
            <CopyableCommand>{`wcdn vaults members create KEY --vault=${shellQuote(name)} --recipient age1…`}</CopyableCommand>
          </div>
        ) : (
          <AddMemberForm id={id} />
        )}
      </PanelBody>
    </Panel>
  );
}

function describeMembership({ role, until }: Pick<Member | Invitation, "role" | "until">): string {
  const text = words.roles[role] ?? role;
  return until ? `${text}, ${words.until(formatDate(new Date(until)))}` : text;
}

interface MemberRowProps {
  label: string;
  remove: () => void;
  detail: string;
  children: ReactNode;
}

function MemberRow({ label, remove, detail, children }: MemberRowProps) {
  return (
    <li className="grid grid-cols-[minmax(0,1fr)_auto] items-center gap-2 py-1.5 pr-2 pl-4 max-sm:pl-3">
      <span className="min-w-0">
        {children}
        <small className="block text-xs text-muted-foreground">{detail}</small>
      </span>
      <Button kind="ghost" size="icon" aria-label={label} title={label} onClick={remove}>
        <X />
      </Button>
    </li>
  );
}

function AddMemberForm({ id }: { id: string }) {
  const [key, setKey] = useState("");
  const [role, setRole] = useState("viewer");
  const ratio = useApiMutation("setMember", {
    invalidates: ["listMembers"],
    successMessage: (member) => words.memberAdded(escapeInvisible(member.key)),
    errorMessage: words.membersFailed,
  });
  const invite = useApiMutation("createInvitation", {
    invalidates: ["listInvitations"],
    errorMessage: words.membersFailed,
    onResult: ({ code }) =>
      revealSecret({
        title: words.inviteTitle,
        secrets: [[words.inviteCommand, `wcdn vaults join ${shellQuote(code)}`]],
        detail: words.inviteDetail,
      }),
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    ratio.mutate({ id, body: { key: key.trim(), role } }, { onSuccess: () => setKey("") });
  };
  return (
    <form className="flex flex-wrap items-center gap-2" onSubmit={submit}>
      <Input
        aria-label={words.key}
        placeholder={words.key}
        value={key}
        onChange={({ target }) => setKey(target.value)}
        className="basis-full"
      />
      <Select
        aria-label={words.role}
        value={role}
        onChange={({ target }) => setRole(target.value)}
        className="min-w-36 flex-1"
      >
        {Object.entries(words.roles).map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </Select>
      <Button type="submit" disabled={!key.trim() || ratio.isPending}>
        {words.share}
      </Button>
      <Button disabled={invite.isPending} onClick={() => invite.mutate({ id, body: { role } })}>
        {words.invite}
      </Button>
    </form>
  );
}
