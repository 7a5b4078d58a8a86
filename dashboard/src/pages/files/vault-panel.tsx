/** Panel with the selected vault's settings and members. */

import type { Vault } from "@wcdn/client";
import { Link as LinkIcon, Pencil } from "lucide-react";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { DeliveryPanel } from "./delivery/panel";
import { describeEncryption, PlainTextNotice } from "./encryption";
import { KeepWarmPanel } from "./keep-warm/panel";
import { coverageOf, SignedUrlDialog } from "./link-dialog";
import { RetentionPeriod } from "./retention";
import { VaultMembers } from "./share";
import { SiteAddress } from "./site";
import { VaultDangerMenu } from "./vault-danger-menu";
import { EditVaultDialog } from "./vault-dialog";
import { describeRenewal, VaultUsage } from "./vaults";
import { words } from "./words";

export function VaultPanel({ vault, prefix = "" }: { vault: Vault; prefix?: string | undefined }) {
  const [dialog, setDialog] = useState<"change" | "link">();
  const canWrite = useCanCall("updateVault");
  // Lists of vaults omit the number of plain-text files.
  const details = useApiQuery(
    "getVault",
    { id: vault.id },
    { enabled: Boolean(vault.serverSideEncryption) },
  );
  const close = () => setDialog(undefined);
  const { access, site, compress, epochs, tags, owner } = vault;
  const website = site ? words.yes : words.no;
  const repacking = vault.repack ? words.yes : words.no;
  const batching = vault.batchDelay ? words.batchDelay(vault.batchDelay) : words.yes;
  return (
    <>
      <Panel title={<UntrustedText truncate="line" text={vault.name} />}>
        <PanelBody className="grid gap-3">
          <DescriptionList
            items={[
              [words.size, <VaultUsage key="size" vault={vault} />],
              [words.access, words.accessLevels[access] ?? access],
              [words.encryption.label, describeEncryption(vault)],
              [words.website, vault.hostedSite ? words.hostedSite(vault.hostedSite) : website],
              [words.siteUrl, site ? <SiteAddress key="site" vault={vault} /> : undefined],
              [words.compression, compress ? words.yes : words.no],
              [
                words.retentionLabel,
                vault.backend ? undefined : <RetentionPeriod key="kept" epochs={epochs} />,
              ],
              [words.batching, vault.batch ? batching : undefined],
              [words.renewal, describeRenewal(vault)],
              [words.repacking, vault.renew ? repacking : undefined],
              [words.owner, escapeInvisible(owner)],
              [words.tags, tags.length > 0 ? escapeInvisible(tags.join(", ")) : undefined],
            ]}
          />
          <PlainTextNotice count={details.data?.plainTextFiles} />
          <div className="flex flex-wrap gap-2">
            {useCanCall("createLink") && (
              <Button onClick={() => setDialog("link")}>
                <LinkIcon /> {words.link}
              </Button>
            )}
            {canWrite && (
              <Button onClick={() => setDialog("change")}>
                <Pencil /> {words.editVault}
              </Button>
            )}
            <VaultDangerMenu vault={vault} />
          </div>
        </PanelBody>
      </Panel>
      <DeliveryPanel vault={vault} />
      <KeepWarmPanel vaultId={vault.id} noun="vaults" name={vault.name} />
      {useCanCall("listMembers") && <VaultMembers vault={vault} />}
      {dialog === "link" && (
        <SignedUrlDialog
          targets={[{ vault: vault.name, path: prefix, covers: coverageOf(prefix) }]}
          close={close}
        />
      )}
      {dialog === "change" && <EditVaultDialog id={vault.id} close={close} />}
    </>
  );
}
