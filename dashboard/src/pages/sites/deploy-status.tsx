/** Dialogs that show a deploy's progress, and its result with the receipt. */

import { Link } from "@tanstack/react-router";
import type { DeployProgress, DeployResult, Site } from "@wcdn/client";
import { formatWal } from "@/format/cost";
import { formatInteger } from "@/format/numbers";
import { VisitSiteLink } from "@/pages/files/site";
import { useReceipt } from "@/pages/purges/receipt";
import { receiptStatus } from "@/pages/purges/status";
import { WarningList } from "@/pages/uploads/review-findings";
import { Button } from "@/ui/button";
import { useConfirmUnload } from "@/ui/confirm-unload";
import { CopyableId } from "@/ui/copy";
import { DescriptionList, Meter } from "@/ui/description-list";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Notice } from "@/ui/notice";
import { Expiry } from "./expiry";
import { primaryUrl, SiteUrl } from "./url";
import { words } from "./words";

const { deploy: text } = words;

interface ProgressProps {
  site: string;
  /** Undefined until the first file is read. */
  progress: DeployProgress | undefined;
  cancel: () => void;
}

export function DeployProgressDialog({ site, progress, cancel }: ProgressProps) {
  const { stage, done, total } = progress ?? { stage: "hashing", done: 0, total: 0 };
  useConfirmUnload();
  const isPublishing = stage === "publishing";
  const actions = (
    <Button disabled={isPublishing} onClick={cancel}>
      {text.cancel}
    </Button>
  );
  return (
    // Only the button cancels the deploy, not the Escape key.
    <Dialog isOpen wide close={() => {}} title={text.runningTitle(site)} actions={actions}>
      <p className="flex justify-between gap-3">
        <b role="status">{text.stages[stage]}</b>
        {!isPublishing && total > 0 && text.count(formatInteger(done), formatInteger(total))}
      </p>
      <Meter label={text.progress} value={done} max={total} />
      <p className="text-muted-foreground">{text.keepOpen}</p>
    </Dialog>
  );
}

interface ResultProps {
  result: DeployResult;
  /** The site that was deployed to, once it has loaded. */
  site: Site | undefined;
  close: () => void;
}

export function DeployResultDialog({ result, site, close }: ResultProps) {
  const { id, state, change, uploaded, files, costFrost, expiresAt } = result;
  const isPreview = state === "preview";
  const url = isPreview || !site ? result.url : primaryUrl(site);
  const address = <SiteUrl key="url" url={url} needsPin={result.needsPin} />;
  const actions = (
    <>
      {url && !result.needsPin && <VisitSiteLink url={url} />}
      <Button kind="primary" onClick={close}>
        {text.close}
      </Button>
    </>
  );
  const title = (isPreview ? text.previewTitle : text.liveTitle)(result.site);
  return (
    <Dialog isOpen wide close={close} title={title} actions={actions}>
      <DescriptionList
        items={[
          [words.url, isPreview && !url ? words.noPreviewUrl : address],
          [words.deploys.id, <CopyableId key="id" value={id} />],
          [text.uploaded, text.count(formatInteger(uploaded), formatInteger(files))],
          [words.deploys.cost, formatWal(costFrost)],
          [
            site?.renews ? words.storage : words.deploys.expires,
            <Expiry key="expiry" at={expiresAt} renews={site?.renews} />,
          ],
        ]}
      />
      <WarningList warnings={result.warnings} />
      {change ? <ReceiptNotice id={change.id} /> : <Notice>{words.receipt.delayed}</Notice>}
    </Dialog>
  );
}

/** Shows how many nodes have applied a change, and updates until all of them have. */
function ReceiptNotice({ id }: { id: string }) {
  const { data, error } = useReceipt(id);
  if (!data && error) return <ErrorNotice title={words.receipt.failed} error={error} />;
  if (!data) return <Notice>{words.receipt.loading}</Notice>;
  const { tone, summary, detail } = receiptStatus(data);
  const link = (
    <Link to="/purges" search={{ id }} className="link">
      {words.receipt.view}
    </Link>
  );
  return (
    <Notice tone={tone} action={link}>
      {summary}. {detail}
    </Notice>
  );
}
