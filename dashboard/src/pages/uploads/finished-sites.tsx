/** A "Visit site" link for each public website whose uploads have finished. */

import type { Vault } from "@wcdn/client";
import { useViewFilter } from "@/api/view";
import { formatInlineName } from "@/format/escape";
import { siteUrl, VisitSiteLink } from "@/pages/files/site";
import { Notice } from "@/ui/notice";
import { getUploadStage, type Upload } from "./upload";
import { words } from "./words";

interface Props {
  vaults: readonly Vault[];
  uploads: readonly Upload[];
}

export function UploadedSiteNotices({ vaults, uploads }: Props) {
  const { region } = useViewFilter();
  const sites = vaults.filter(({ site, access }) => site && access === "public");
  return sites.map(({ id, name }) => {
    const siteUploads = uploads.filter(({ vaultId }) => vaultId === id);
    const stored = siteUploads.flatMap(({ file }) => (file?.status === "certified" ? file : []));
    const failed = siteUploads.filter((upload) => getUploadStage(upload) === "blocked").length;
    const url = siteUrl(stored, region);
    if (!url || stored.length + failed < siteUploads.length) return null;
    return (
      <Notice key={id} tone={failed > 0 ? "warn" : "ok"} action={<VisitSiteLink url={url} />}>
        {failed > 0
          ? words.siteIncomplete(formatInlineName(name), failed)
          : words.siteUploaded(formatInlineName(name))}
      </Notice>
    );
  });
}
