/** Panel with the keep-warm setting of a vault or site, and its progress in each region. */

import type { KeepWarmStatus, WarmRegion } from "@wcdn/client";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { isRestrictedKey } from "@/api/permissions";
import { useCanCall, useSession } from "@/api/session";
import { byteQuantity, formatQuantity, percentQuantity } from "@/format/numbers";
import { Button } from "@/ui/button";
import { DescriptionList, Meter } from "@/ui/description-list";
import { ErrorNotice } from "@/ui/error-notice";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { AllowanceDialog } from "./allowance-dialog";
import { SettingDialog, type WarmSubject } from "./setting-dialog";
import { words } from "./words";

const POLL_SECONDS = 10;

const formatBytes = (bytes: number) => formatQuantity(byteQuantity(bytes));

export function KeepWarmPanel(subject: WarmSubject) {
  const canRead = useCanCall("getKeepWarm");
  const { data, error } = useApiQuery(
    "getKeepWarm",
    { id: subject.vaultId },
    { enabled: canRead, pollSeconds: POLL_SECONDS, keepPrevious: false },
  );
  if (!canRead) return null;
  return (
    <Panel title={words.title}>
      <PanelBody className="grid gap-3">
        <p className="text-muted-foreground">{words.detail}</p>
        {error && <ErrorNotice error={error} />}
        {data && <Details subject={subject} status={data} />}
      </PanelBody>
    </Panel>
  );
}

function Details({ subject, status }: { subject: WarmSubject; status: KeepWarmStatus }) {
  const [dialog, setDialog] = useState<"setting" | "allowance">();
  const canEdit = useCanCall("setKeepWarm");
  const isTenant = useSession(({ key }) => isRestrictedKey(key));
  const canSetAllowance = useCanCall("setLimits") && !isTenant;
  const close = () => setDialog(undefined);
  const { enabled, regions, usedBytes, allowanceBytes } = status;
  const setting = enabled ? regions.join(", ") || words.modes.all : words.modes.off;
  const used = words.allowance.used(formatBytes(usedBytes), formatBytes(allowanceBytes));
  return (
    <>
      <DescriptionList
        items={[
          [words.setting, status.isDefault ? words.byDefault(setting) : setting],
          [words.allowance.label, used],
        ]}
      />
      {enabled && allowanceBytes === 0 && <Notice tone="warn">{words.allowance.missing}</Notice>}
      {status.progress.map((progress) => (
        <RegionProgress key={progress.region} {...progress} />
      ))}
      <div className="flex flex-wrap gap-2">
        {canEdit && <Button onClick={() => setDialog("setting")}>{words.chooseRegions}</Button>}
        {canSetAllowance && (
          <Button onClick={() => setDialog("allowance")}>{words.allowance.open}</Button>
        )}
      </div>
      {dialog === "setting" && <SettingDialog subject={subject} status={status} close={close} />}
      {dialog === "allowance" && <AllowanceDialog owner={status.owner} close={close} />}
    </>
  );
}

function RegionProgress({ region, warmShare, cold }: WarmRegion) {
  const tone = cold.length > 0 ? "warn" : "ok";
  return (
    <div className="grid gap-1">
      <div className="flex justify-between gap-2">
        <span className="break-all">{region}</span>
        <span>{formatQuantity(percentQuantity(warmShare))}</span>
      </div>
      <Meter label={words.warmIn(region)} value={warmShare} max={1} tone={tone} />
      {cold.map(({ reason, bytes, message }) => (
        <p key={reason} className="text-xs text-muted-foreground">
          {bytes > 0 ? `${formatBytes(bytes)}: ${message}` : message}
        </p>
      ))}
    </div>
  );
}
