/** Dialog that confirms a deploy, runs it, and shows its progress and result. */

import { useMutation } from "@tanstack/react-query";
import type { DeployProgress, DeployResult } from "@wcdn/client";
import { useEffect, useRef, useState } from "react";
import { callApi } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import { useCanCall, useSession } from "@/api/session";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { wcdnCommand } from "@/format/shell";
import { EstimatedCost, useCostEstimate } from "@/pages/uploads/estimate";
import { SensitivePathList } from "@/pages/uploads/sensitive-list";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { INVALIDATED_BY_SITE_CHANGE } from "./change";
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
  const [included, setIncluded] = useState<readonly string[]>([]);
  const [isFolderConfirmed, setFolderConfirmed] = useState(!folder.isProjectRoot);
  const [progress, setProgress] = useState<DeployProgress>();
  const abort = useRef<AbortController>(undefined);
  // Leaving the page must not publish a deploy in the background.
  useEffect(() => () => abort.current?.abort(), []);

  const site = existingSite || newName.trim();
  const files = folder.files.filter(({ finding }) => !finding || included.includes(finding.path));
  const input = [...files, ...folder.ignoreFiles];
  const allow = included.filter((path) =>
    files.some(({ finding }) => finding?.reason === "serverCode" && finding.path === path),
  );
  // The control plane checks whether a rule covers "/".
  const mayHaveHome = files.some(({ path }) => path === "index.html" || path === "_redirects");
  const bytes = files.reduce((sum, { content }) => sum + content.size, 0);
  const selected = useSite(existingSite).data;
  const siteNames = new Set(useSites().items?.map(({ name }) => name));
  if (existingSite) siteNames.add(existingSite);
  const deploy = useMutation<DeployResult>({
    mutationFn: async () => {
      abort.current = new AbortController();
      const { signal } = abort.current;
      setProgress(undefined);
      if (!existingSite) {
        // This fails if the name is taken, so a new site never replaces an existing one.
        await callApi("createSite", { body: { name: site } });
        setExistingSite(site);
      }
      const options = { message, preview, allow, signal, onProgress: setProgress };
      return useSession.getState().client.deploy(site, input, options);
    },
    onSettled: () => invalidateOperations(INVALIDATED_BY_SITE_CHANGE),
  });

  const estimate = useCostEstimate(
    [existingSite, included],
    (signal) =>
      useSession.getState().client.estimateDeploy(existingSite || null, input, { signal }),
    !deploy.isPending && !deploy.isSuccess,
  );

  if (deploy.data) {
    return <DeployResultDialog result={deploy.data} site={selected} close={close} />;
  }
  if (deploy.isPending) {
    const cancel = () => abort.current?.abort();
    return <DeployProgressDialog site={site} progress={progress} cancel={cancel} />;
  }
  const isCancelled = abort.current?.signal.aborted ?? false;
  return (
    <FormDialog
      wide
      preventDismiss
      title={text.title}
      submitLabel={(preview ? text.previewAction : text.action)(files.length)}
      close={close}
      onSubmit={() => deploy.mutate(undefined, { onSuccess: () => onDeployed(site) })}
      mutation={{ isPending: false, error: isCancelled ? null : deploy.error }}
      isReady={mayHaveHome && isFolderConfirmed && site !== "" && !estimate.isPending}
      command={wcdnCommand("deploy", [folder.name ?? "DIR"], {
        site: site || "NAME",
        message: message || undefined,
        preview,
        allow,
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
      {mayHaveHome && <EstimatedCost estimate={estimate} />}
      {!mayHaveHome && (
        <Notice tone="bad">{folder.files.length > 0 ? text.noIndex : text.empty}</Notice>
      )}
      {mayHaveHome && folder.isProjectRoot && (
        <Notice tone="warn">
          {text.projectRoot}
          <LabeledCheckbox checked={isFolderConfirmed} onCheckedChange={setFolderConfirmed}>
            {text.projectRootConfirm}
          </LabeledCheckbox>
        </Notice>
      )}
      {folder.files.some(({ finding }) => finding) && (
        <Notice tone="warn">
          {text.sensitive}
          <SensitivePathList files={folder.files} included={included} setIncluded={setIncluded} />
        </Notice>
      )}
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
      <p className="text-muted-foreground">
        {text.cost} {selected && selected.protection !== "none" ? text.encrypted : text.unencrypted}
      </p>
      {isCancelled && <Notice>{text.cancelled}</Notice>}
    </FormDialog>
  );
}
