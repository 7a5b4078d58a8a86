/** Reviewing a set of files before they are uploaded to a vault. */

import type { ApiCaller } from "./calls.js";
import type { DeployOptions } from "./deploys.js";
import type { ReviewedUpload } from "./generated/schemas.js";
import { readText } from "./site-files.js";

/** A file to upload. */
export interface VaultFile {
  /** Name in the vault, with its folders. */
  name: string;
  content: Blob;
}

/** Options of `Client.reviewUpload`. */
export type UploadReviewOptions = Pick<DeployOptions, "allow" | "accept" | "signal">;

/** Files per request. Even with the longest names, a request stays below the limit of 8 MiB. */
const PAGE_FILES = 5_000;

/** One byte more than a rule file may have, so that the control plane notices a larger one. */
const RULE_FILE_BYTES = (256 << 10) + 1;

/** Implements `Client.reviewUpload`. */
export async function reviewUpload(
  client: ApiCaller,
  vault: string,
  files: Iterable<VaultFile>,
  { allow = [], accept = [], signal }: UploadReviewOptions,
): Promise<ReviewedUpload> {
  const all = [...files];
  const isRuleFile = ({ name }: VaultFile) => name === "_redirects" || name === "_headers";
  const ruleFiles = all.filter(isRuleFile);
  const others = all.filter((file) => !isRuleFile(file));
  const read = async (name: string) => {
    const content = ruleFiles.find((file) => file.name === name)?.content;
    // A file with only a byte order mark must not look as if its content was not sent.
    return content ? (await readText(content.slice(0, RULE_FILE_BYTES))) || "\n" : null;
  };
  const shared = {
    vault,
    redirects: await read("_redirects"),
    headers: await read("_headers"),
    allow: [...allow],
    accept: [...accept],
  };
  const reviewPage = (start: number) => {
    // Every page has the rule files, because a rule can hide any file.
    const page = [...ruleFiles, ...others.slice(start, start + PAGE_FILES)];
    const files = page.map(({ name, content }) => ({ name, size: content.size }));
    return client.call("reviewUpload", { body: { ...shared, files } }, { signal });
  };
  const result = await reviewPage(0);
  for (let start = PAGE_FILES; start < others.length; start += PAGE_FILES) {
    const { review, warnings } = await reviewPage(start);
    result.review.risks = union(result.review.risks, review.risks);
    result.review.accepted = union(result.review.accepted, review.accepted);
    result.review.skipped.push(...review.skipped);
    result.warnings = union(result.warnings, warnings);
  }
  return result;
}

function union<Item>(first: Item[], second: Item[]): Item[] {
  return [...new Map([...first, ...second].map((item) => [JSON.stringify(item), item])).values()];
}
