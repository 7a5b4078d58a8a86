/** The Settings tab of a site. */

import { useNavigate } from "@tanstack/react-router";
import type { Site } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnCommand } from "@/format/shell";
import { SiteDeliveryPanel } from "@/pages/files/delivery/panel";
import { KeepWarmPanel } from "@/pages/files/keep-warm/panel";
import { words as fileWords } from "@/pages/files/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody, TwoColumnLayout } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { SettingsForm } from "./settings-form";
import { TrafficCapPanel } from "./traffic-cap";
import { SiteUrl } from "./url";
import { words } from "./words";

const { deleteDialog } = words;

export function SiteSettings({ site }: { site: Site }) {
  const details = (
    <Panel title={words.details}>
      <PanelBody>
        <DescriptionList
          items={[
            [words.url, <SiteUrl key="url" url={site.url} needsPin={site.needsPin} />],
            [words.owner, <UntrustedText key="owner" text={site.owner} />],
            [words.created, <FormattedTimestamp key="created" at={site.createdAt} />],
            [words.storage, site.renews ? words.renews : words.doesNotRenew],
          ]}
        />
      </PanelBody>
    </Panel>
  );
  return (
    <TwoColumnLayout aside={details}>
      <SettingsForm site={site} />
      <SiteDeliveryPanel vaultId={site.vaultId} />
      <KeepWarmPanel vaultId={site.vaultId} noun="sites" name={site.name} />
      <TrafficCapPanel site={site.name} />
      {useCanCall("deleteSite") && <DeletePanel site={site} />}
    </TwoColumnLayout>
  );
}

function DeletePanel({ site: { name, protection } }: { site: Site }) {
  const [isConfirming, setConfirming] = useState(false);
  const navigate = useNavigate();
  const showChange = useChangeToast();
  const deletion = useApiMutation("deleteSite", {
    invalidates: INVALIDATED_BY_SITE_CHANGE,
    errorMessage: deleteDialog.failed,
  });
  const deleteSite = () => {
    // Leaving first stops the polling of the site, which would return 404.
    void navigate({ to: "/sites" });
    deletion.mutate(
      { site: name },
      { onSuccess: ({ change }) => showChange(deleteDialog.done(name), change) },
    );
  };
  return (
    <Panel title={deleteDialog.action}>
      <PanelBody className="grid justify-items-start gap-3">
        <p className="text-muted-foreground">{deleteDialog.detail}</p>
        <Button kind="danger" onClick={() => setConfirming(true)}>
          {deleteDialog.open}
        </Button>
      </PanelBody>
      <ConfirmDialog
        isOpen={isConfirming}
        close={() => setConfirming(false)}
        title={deleteDialog.title(name)}
        confirmLabel={deleteDialog.action}
        onConfirm={deleteSite}
        isRunning={deletion.isPending}
        isDestructive
        confirmationPhrase={name}
        command={wcdnCommand("sites delete", [name])}
      >
        {deleteDialog.detail} {protection !== "none" && fileWords.encryption.deletion}
      </ConfirmDialog>
    </Panel>
  );
}
