/** Detail panel for the open site: its properties, links and the delete action. */

import { Link } from "@tanstack/react-router";
import type { Site } from "@wcdn/client";
import { ArrowLeft, ChartLine } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { PlainTextNotice } from "@/pages/files/encryption";
import { VisitSiteLink } from "@/pages/files/site";
import { words as fileWords } from "@/pages/files/words";
import { Button, buttonVariants } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableId } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { SiteSettingsDialog } from "./settings-dialog";
import { SiteUrl } from "./url";
import { words } from "./words";

interface Props {
  site: Site;
  close: () => void;
}

const { deleteDialog, settings } = words;

export function SiteDetails({ site, close }: Props) {
  const { name, url, liveDeploy, vaultId } = site;
  const [isDeleting, setDeleting] = useState(false);
  const [isEditing, setEditing] = useState(false);
  const showChange = useChangeToast();
  const deletion = useApiMutation("deleteSite", {
    invalidates: INVALIDATED_BY_SITE_CHANGE,
    errorMessage: deleteDialog.failed,
  });
  const deleteSite = () => {
    // Closing first stops the polling of the site's deploys and domains, which would return 404.
    close();
    // The callbacks of `mutate` would not run after the unmount. `errorMessage` reports a failure.
    deletion.mutateAsync({ site: name }).then(
      ({ change }) => showChange(deleteDialog.done(name), change),
      () => {},
    );
  };
  return (
    <Panel
      title={<UntrustedText truncate="lines" text={name} />}
      aside={
        <Button kind="ghost" onClick={close}>
          <ArrowLeft /> {words.allSites}
        </Button>
      }
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <DescriptionList
          items={[
            [words.url, <SiteUrl key="url" url={url} />],
            [
              words.liveDeploy,
              liveDeploy ? <CopyableId key="live" value={liveDeploy} /> : words.notDeployed,
            ],
            [words.deployed, <FormattedTimestamp key="deployed" at={site.deployedAt} relative />],
            [
              settings.primaryDomain,
              <UntrustedText key="primary" text={site.primaryDomain ?? settings.none} />,
            ],
            [settings.httpsRedirect, site.forceHttps ? settings.on : settings.off],
            [settings.protection, settings.protectionLevels[site.protection]],
            [words.owner, <UntrustedText key="owner" text={site.owner} />],
            [words.created, <FormattedTimestamp key="created" at={site.createdAt} />],
          ]}
        />
        <PlainTextNotice count={site.plainTextFiles} />
        <div className="flex flex-wrap gap-2">
          {url && liveDeploy && <VisitSiteLink url={url} />}
          {useCanCall("getTraffic") && (
            <Link to="/analytics" search={{ vault: vaultId }} className={buttonVariants()}>
              <ChartLine /> {words.analytics}
            </Link>
          )}
          {useCanCall("updateSite") && (
            <Button onClick={() => setEditing(true)}>{settings.open}</Button>
          )}
          {useCanCall("deleteSite") && (
            <Button kind="danger" onClick={() => setDeleting(true)}>
              {deleteDialog.open}
            </Button>
          )}
        </div>
      </PanelBody>
      {isEditing && <SiteSettingsDialog site={site} close={() => setEditing(false)} />}
      <ConfirmDialog
        isOpen={isDeleting}
        close={() => setDeleting(false)}
        title={deleteDialog.title(name)}
        confirmLabel={deleteDialog.action}
        onConfirm={deleteSite}
        isRunning={deletion.isPending}
        isDestructive
        confirmationPhrase={name}
      >
        {deleteDialog.detail} {site.protection !== "none" && fileWords.encryption.deletion}
      </ConfirmDialog>
    </Panel>
  );
}
