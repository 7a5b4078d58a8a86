/** Form that edits a site's primary domain, HTTPS redirect and password protection. */

import type { Site, SiteProtection, SiteUpdate } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { changedFields, hasChanges, isConflict, revisionTag } from "@/api/snapshot";
import { MasterKeyNotice, PlainTextNotice } from "@/pages/files/encryption";
import { Button } from "@/ui/button";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, Select } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { useDomains } from "./query";
import { words } from "./words";

const { settings: text } = words;

export function SettingsForm({ site }: { site: Site }) {
  const canEdit = useCanCall("updateSite");
  // Only the edited fields are sent.
  const [edits, setEdits] = useState<SiteUpdate>({});
  // The polled site is shown until the first edit. The form then keeps that version.
  const [snapshot, setSnapshot] = useState<Site>();
  const shown = snapshot ?? site;
  const [password, setPassword] = useState("");
  const edit = (part: SiteUpdate) => {
    const before = { ...shown, primaryDomain: shown.primaryDomain ?? "" };
    const changed = changedFields({ ...edits, ...part }, before);
    setEdits(changed);
    setSnapshot(hasChanges(changed) || password ? shown : undefined);
  };
  const editPassword = (value: string) => {
    setPassword(value);
    setSnapshot(hasChanges(edits) || value ? shown : undefined);
  };
  const hasPassword = shown.protection !== "none";
  const protection = edits.protection ?? shown.protection;
  const isProtected = protection !== "none";
  const body = isProtected && password ? { ...edits, password } : edits;
  const showChange = useChangeToast();
  const update = useApiMutation("updateSite", { invalidates: INVALIDATED_BY_SITE_CHANGE });
  const discardEdits = () => {
    setEdits({});
    setSnapshot(undefined);
    setPassword("");
  };
  const isReady = hasChanges(body) && !update.isPending;
  const save = () =>
    update.mutate(
      { site: site.name, ifMatch: revisionTag(shown.revision), body },
      {
        onSuccess: ({ change }) => {
          showChange(text.saved, change);
          discardEdits();
        },
        // This form cannot be reopened, so a conflict resets it.
        onError: (error) => isConflict(error) && discardEdits(),
      },
    );
  const fields = (
    <fieldset disabled={!canEdit} className="grid max-w-xl min-w-0 gap-3">
      <Field label={text.primaryDomain} hint={text.primaryDomainHint}>
        {(control) => (
          <Select
            {...control}
            value={edits.primaryDomain ?? shown.primaryDomain ?? ""}
            onChange={({ target }) => edit({ primaryDomain: target.value })}
            className="max-w-full"
          >
            <option value="">{text.none}</option>
            {site.domains.map((host) => (
              <option key={host}>{host}</option>
            ))}
          </Select>
        )}
      </Field>
      <LabeledCheckbox
        checked={edits.forceHttps ?? shown.forceHttps}
        onCheckedChange={(forceHttps) => edit({ forceHttps })}
      >
        {text.forceHttps}
      </LabeledCheckbox>
      <Field label={text.protection} hint={text.protectionHint}>
        {(control) => (
          <Select
            {...control}
            value={protection}
            onChange={({ target }) => edit({ protection: target.value as SiteProtection })}
            className="max-w-full"
          >
            {Object.entries(text.protectionLevels).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {shown.protection === "all" && protection !== "all" && (
        <Notice tone="warn">{text.becomesPublic}</Notice>
      )}
      {hasPassword && !isProtected && <Notice tone="warn">{text.deploysUnprotected}</Notice>}
      {edits.protection === "all" && <MissingCertificateNotice site={site.name} />}
      {isProtected && (
        <Field label={text.password} hint={hasPassword ? text.keepPasswordHint : text.passwordHint}>
          {(control) => (
            <Input
              {...control}
              type="password"
              autoComplete="new-password"
              required={!hasPassword}
              value={password}
              onChange={({ target }) => editPassword(target.value)}
            />
          )}
        </Field>
      )}
    </fieldset>
  );
  return (
    <Panel title={text.title} note={!canEdit && text.readOnly}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          if (isReady) save();
        }}
      >
        <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
          {fields}
          <PlainTextNotice count={site.plainTextFiles} />
          {update.error && <ErrorNotice error={update.error} />}
          <MasterKeyNotice error={update.error} />
          {canEdit && (
            <Button type="submit" kind="primary" disabled={!isReady} className="justify-self-start">
              {text.save}
            </Button>
          )}
        </PanelBody>
      </form>
    </Panel>
  );
}

/** Warns about the domains that a password would take down, because edges accept it only over HTTPS. */
function MissingCertificateNotice({ site }: { site: string }) {
  const domains = useDomains(site).items ?? [];
  const hosts = domains
    .filter(({ state, certificate }) => state !== "pending" && !certificate)
    .map(({ host }) => host);
  return hosts.length > 0 && <Notice tone="warn">{text.needsCertificate(hosts)}</Notice>;
}
