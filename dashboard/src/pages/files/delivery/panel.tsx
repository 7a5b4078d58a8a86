/** Panel with the image resizing, hotlink protection and version settings of a vault or site. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Button } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { ErrorNotice } from "@/ui/error-notice";
import { Panel, PanelBody } from "@/ui/panel";
import { DeliveryDialog } from "./dialog";
import { words } from "./words";

const { resizing, strict, referrers, versions } = words;

export function SiteDeliveryPanel({ vaultId }: { vaultId: string }) {
  const enabled = useCanCall("getVault");
  const query = useApiQuery("getVault", { id: vaultId }, { enabled, keepPrevious: false });
  if (query.data) return <DeliveryPanel vault={query.data} />;
  return query.error ? <ErrorNotice error={query.error} /> : null;
}

export function DeliveryPanel({ vault }: { vault: Vault }) {
  const [isEditing, setEditing] = useState(false);
  const canEdit = useCanCall("updateVault");
  const unresizable = vault.strictImages ? strict.on : strict.off;
  const oldVersions = vault.hideOldVersions ? versions.hidden : versions.served;
  return (
    <Panel title={words.title}>
      <PanelBody className="grid gap-3">
        <DescriptionList
          items={[
            [resizing.label, vault.resizeImages ? resizing.on : resizing.off],
            [strict.label, vault.resizeImages ? unresizable : undefined],
            [referrers.label, vault.allowedReferrers?.join(", ") || referrers.any],
            [versions.label, vault.hostedSite ? undefined : oldVersions],
          ]}
        />
        {canEdit && (
          <div>
            <Button onClick={() => setEditing(true)}>{words.open}</Button>
          </div>
        )}
      </PanelBody>
      {isEditing && <DeliveryDialog id={vault.id} close={() => setEditing(false)} />}
    </Panel>
  );
}
