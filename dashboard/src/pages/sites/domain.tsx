/** One custom domain: its state, DNS records, certificate and actions. */

import type { DnsRecord, Domain } from "@wcdn/client";
import { CircleDashed } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { formatDate, formatRelative } from "@/format/times";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Notice } from "@/ui/notice";
import { PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { words } from "./words";

const { domains: text } = words;

const stateLabel = ({ state }: Domain) => text.states[state] ?? state;

export function DomainItem({ domain }: { domain: Domain }) {
  const { host, state, problem, records, checkedAt, nextCheckAt } = domain;
  const tone = state === "failing" ? "warn" : "ok";
  const isWaiting = state === "pending" || state === "verified";
  return (
    <li aria-label={host}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <div className="flex flex-wrap items-center gap-x-3 gap-y-1">
          <h3 className="min-w-0 wrap-anywhere">{host}</h3>
          <Badge tone={tone} icon={isWaiting ? CircleDashed : undefined}>
            {stateLabel(domain)}
          </Badge>
          {useCanCall("checkDomain") && <DomainActions domain={domain} />}
        </div>
        {problem && state !== "pending" && (
          <Notice tone={tone}>
            <UntrustedText text={problem} />
          </Notice>
        )}
        {records.some(({ ok, lookupError }) => !ok && !lookupError) && <p>{text.instructions}</p>}
        <ul aria-label={text.records(host)} className="divide-y rounded-sm border">
          {records.map((record) => (
            <DnsRecordItem
              key={`${record.type} ${record.name}`}
              record={record}
              isChecked={Boolean(checkedAt)}
            />
          ))}
        </ul>
        <DescriptionList
          items={[
            [text.certificate, describeCertificate(domain)],
            [text.returnedUrls, describeReachability(domain)],
            [text.lastCheck, <FormattedTimestamp key="last" at={checkedAt} relative />],
            [
              text.result,
              problem && state === "pending" ? (
                <UntrustedText key="result" text={problem} />
              ) : undefined,
            ],
            [text.nextCheck, <FormattedTimestamp key="next" at={nextCheckAt} />],
          ]}
        />
      </PanelBody>
    </li>
  );
}

function describeReachability({ vault, reachable }: Domain): string | undefined {
  if (!vault) return undefined;
  return reachable ? text.reachable : text.notReachable;
}

function describeCertificate({ certificate }: Domain): string | undefined {
  if (!certificate?.expiresAt) return undefined;
  const expiry = new Date(certificate.expiresAt);
  return text.certificateDetail(
    formatInlineName(certificate.issuer),
    formatDate(expiry),
    formatRelative(expiry),
    certificate.uploaded,
  );
}

function DnsRecordItem({ record, isChecked }: { record: DnsRecord; isChecked: boolean }) {
  const { type, name, expected, found, ok, apex, lookupError } = record;
  const copyable = (value: string, label: string) => (
    <span className="flex items-start gap-1">
      <UntrustedText text={value} className="font-mono text-xs leading-5" />
      <CopyButton text={value} label={label} />
    </span>
  );
  const result =
    found.length === 0 && !ok ? (
      <span className="text-muted-foreground">{isChecked ? text.notFound : text.notChecked}</span>
    ) : (
      <>
        {found.map((value) => (
          <UntrustedText key={value} text={value} className="block font-mono text-xs leading-5" />
        ))}
        <Badge tone={ok ? "ok" : "warn"}>{ok ? text.correct : text.incorrect}</Badge>
      </>
    );
  return (
    <li className="px-3 py-2 [&_dt]:w-24">
      <DescriptionList
        items={[
          [text.recordName(apex ? "ALIAS" : type), copyable(name, text.copyName)],
          [text.expected, copyable(expected, text.copyValue)],
          [text.found, lookupError ? <UntrustedText key="error" text={lookupError} /> : result],
        ]}
      />
    </li>
  );
}

function DomainActions({ domain: { site, vault, host } }: { domain: Domain }) {
  const [isRemoving, setRemoving] = useState(false);
  const showChange = useChangeToast();
  const target = vault ? { id: vault, host } : { site, host };
  const check = useApiMutation(vault ? "checkVaultDomain" : "checkDomain", {
    invalidates: INVALIDATED_BY_SITE_CHANGE,
    successMessage: (domain) => text.checked(host, stateLabel(domain)),
    errorMessage: text.checkFailed,
  });
  const removal = useApiMutation(vault ? "removeVaultDomain" : "removeDomain", {
    invalidates: INVALIDATED_BY_SITE_CHANGE,
    errorMessage: text.removeFailed,
  });
  const remove = () =>
    removal.mutate(target, {
      onSuccess: ({ change }) => showChange(text.removed(host), change),
      onError: () => setRemoving(false),
    });
  return (
    <div className="ml-auto flex gap-2">
      <Button disabled={check.isPending} onClick={() => check.mutate(target)}>
        {text.check}
      </Button>
      <Button kind="danger" onClick={() => setRemoving(true)}>
        {text.remove}
      </Button>
      <ConfirmDialog
        isOpen={isRemoving}
        close={() => setRemoving(false)}
        title={text.removeTitle(host)}
        confirmLabel={text.removeAction}
        onConfirm={remove}
        isRunning={removal.isPending}
        isDestructive
      >
        {vault ? text.removeFromVaultDetail : text.removeDetail}
      </ConfirmDialog>
    </div>
  );
}
