/** Dialog that reviews a deploy, runs it, and shows its progress and result. */

import { useMutation } from "@tanstack/react-query";
import {
  ApiError,
  type DeployOptions,
  type DeployProgress,
  type DeployResult,
  type SiteFile,
} from "@wcdn/client";
import { useEffect, useRef, useState } from "react";
import { callApi } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import { useCanCall, useSession } from "@/api/session";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { wcdnCommand } from "@/format/shell";
import { EstimatedCost, useCostEstimate } from "@/pages/uploads/estimate";
import { ReviewFindings } from "@/pages/uploads/review-findings";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { INVALIDATED_BY_SITE_CHANGE } from "./change";
import { useDeployReview } from "./deploy-review";
import { DeployProgressDialog, DeployResultDialog } from "./deploy-status";
import type { SiteFolder } from "./folder";
import { useSite, useSites } from "./query";
import { words } from "./words";

interface Props {
  folder: SiteFolder;
  /** The site to preselect. Defaults to a new site. */
  initialSite: string | undefined;
  onDeployed: (site: string) => void;
  close: () => void;
}

const { deploy: text } = words;

export function DeployDialog({ folder, initialSite, onDeployed, close }: Props) {
  const canCreateSite = useCanCall("createSite");
  // Changing the live site needs the same scope as a rollback.
  const isPreviewOnly = !useCanCall("rollBackSite");
  // Empty for a new site.
  const [existingSite, setExistingSite] = useState(initialSite ?? "");
  const [newName, setNewName] = useState("");
  const [message, setMessage] = useState("");
  const [preview, setPreview] = useState(isPreviewOnly);
  const [spaChoice, setSpaChoice] = useState<boolean>();
  const [progress, setProgress] = useState<DeployProgress>();
  const abort = useRef<AbortController>(undefined);
  // Leaving the page must not publish a deploy in the background.
  useEffect(() => () => abort.current?.abort(), []);

  const site = existingSite || newName.trim();
  const selected = useSite(existingSite).data;
  const siteNames = new Set(useSites().items?.map(({ name }) => name));
  if (existingSite) siteNames.add(existingSite);
  const deploy = useMutation<DeployResult, Error, { files: SiteFile[]; options: DeployOptions }>({
    mutationFn: async ({ files, options }) => {
      abort.current = new AbortController();
      const { signal } = abort.current;
      setProgress(undefined);
      if (!existingSite) {
        // This fails if the name is taken, so a new site never replaces an existing one.
        await callApi("createSite", { body: { name: site } });
        setExistingSite(site);
      }
      const { client } = useSession.getState();
      return client.deploy(site, files, { ...options, signal, onProgress: setProgress });
    },
    onSettled: () => invalidateOperations(INVALIDATED_BY_SITE_CHANGE),
  });

  const isEditing = !deploy.isPending && !deploy.isSuccess;
  const isNewSite = !existingSite;
  const attempt = deploy.submittedAt;
  const planned = { folder, site, isNewSite, preview, spa: spaChoice, attempt };
  const review = useDeployReview(planned, isEditing);
  const reviewed = review.query.data;
  const spa = spaChoice ?? reviewed?.spa ?? false;
  const files = folder.files.filter(({ path }) => review.isKept(path));
  const bytes = files.reduce((sum, { content }) => sum + content.size, 0);
  const estimate = useCostEstimate(
    [existingSite, review.excluded, files.length],
    (signal) =>
      useSession.getState().client.estimateDeploy(existingSite || null, files, { signal }),
    // The review decides which files are skipped.
    isEditing && (site === "" || review.query.isSuccess),
  );

  if (deploy.data) {
    return <DeployResultDialog result={deploy.data} site={selected} close={close} />;
  }
  if (deploy.isPending) {
    const cancel = () => abort.current?.abort();
    return <DeployProgressDialog site={site} progress={progress} cancel={cancel} />;
  }
  const isCancelled = abort.current?.signal.aborted ?? false;
  const isNameTaken = isNewSite && reviewed?.siteExists;
  const failure = deploy.error instanceof ApiError ? text.failures[deploy.error.code] : undefined;
  const submit = () => {
    // The control plane gets the files that it has reviewed, and skips the same ones.
    const included = folder.files.filter(({ path }) => review.isIncluded(path));
    const options = { message, preview, spa, ...review.acceptance };
    deploy.mutate({ files: included, options }, { onSuccess: () => onDeployed(site) });
  };
  return (
    <FormDialog
      wide
      preventDismiss
      title={text.title}
      submitLabel={(preview ? text.previewAction : text.action)(files.length)}
      close={close}
      onSubmit={submit}
      mutation={{ isPending: false, error: isCancelled || failure ? null : deploy.error }}
      isReady={review.isCleared && !isNameTaken && !estimate.isPending}
      command={wcdnCommand("deploy", [folder.name ?? "DIR"], {
        site: site || "NAME",
        message: message || undefined,
        preview,
        spa,
        exclude: review.excluded.map(toExcludePattern),
        ...review.acceptance,
      })}
    >
      <p>
        {folder.name && <UntrustedText text={`${folder.name}/`} className="mr-2 font-semibold" />}
        {text.contents(files.length, formatQuantity(byteQuantity(bytes)))}
        {folder.hiddenCount > 0 && (
          <small className="block text-xs text-muted-foreground">
            {text.hidden(folder.hiddenCount)}
          </small>
        )}
      </p>
      <Field label={text.site} hint={selected?.liveDeploy && !preview && text.replaces(site)}>
        {(control) => (
          <Select
            {...control}
            value={existingSite}
            onChange={({ target }) => setExistingSite(target.value)}
            className="max-w-full"
          >
            <option value="">{canCreateSite ? text.newSite : text.chooseSite}</option>
            {[...siteNames].map((name) => (
              <option key={name}>{name}</option>
            ))}
          </Select>
        )}
      </Field>
      {!existingSite && canCreateSite && (
        <Field label={text.name} hint={text.nameHint}>
          {(control) => (
            <Input
              {...control}
              maxLength={48}
              autoCapitalize="none"
              spellCheck={false}
              value={newName}
              onChange={({ target }) => setNewName(target.value)}
            />
          )}
        </Field>
      )}
      <Field label={text.message}>
        {(control) => (
          <Input
            {...control}
            maxLength={1_000}
            value={message}
            onChange={({ target }) => setMessage(target.value)}
          />
        )}
      </Field>
      <LabeledCheckbox checked={preview} disabled={isPreviewOnly} onCheckedChange={setPreview}>
        {text.preview}
      </LabeledCheckbox>
      <LabeledCheckbox checked={spa} onCheckedChange={setSpaChoice}>
        {text.spa}{" "}
        {spa && spaChoice === undefined && (
          <small className="block text-xs text-muted-foreground">{text.spaPreselected}</small>
        )}
      </LabeledCheckbox>
      {isCancelled && <Notice>{text.cancelled}</Notice>}
      {failure && <Notice tone="warn">{failure}</Notice>}
      {isNameTaken ? (
        <Notice tone="bad">{text.nameTaken(site)}</Notice>
      ) : (
        <ReviewFindings review={review} />
      )}
      {!review.query.isError && <EstimatedCost estimate={estimate} />}
      <p className="text-muted-foreground">
        {text.cost}{" "}
        {(reviewed?.review.encrypted ?? (selected && selected.protection !== "none"))
          ? text.encrypted
          : text.unencrypted}
      </p>
    </FormDialog>
  );
}

/** Returns the gitignore pattern that matches exactly this file or folder. */
function toExcludePattern(path: string): string {
  // The CLI rejects a backslash before a wildcard, which looks like a Windows path.
  return `/${path.replace(/[[\]{}\\]/g, "\\$&").replace(/[*?]/g, "[$&]")}`;
}
