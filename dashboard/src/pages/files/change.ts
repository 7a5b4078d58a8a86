/** File updates and bulk operations, with result toasts and undo. */

import type { File, FileResult } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import type { Operation } from "@/api/session";
import { changedFields, fetchSnapshot } from "@/api/snapshot";
import { toast } from "@/ui/toast";
import { words } from "./words";

/** Operations whose cached responses a file change invalidates. */
export const INVALIDATED_BY_FILE_CHANGE: Operation[] = [
  "listFiles",
  "getFile",
  "listVersions",
  "listVaults",
  "getVault",
];

/** Maximum number of files that the API accepts per call. */
const MAX_FILES_PER_API_CALL = 1_000;

type BulkOperation = "trashFiles" | "restoreFiles" | "deleteFiles";

/** Runs a bulk operation in batches. Reports successes with an undo or receipt action, and failures with their cause. */
export async function runBulkOperation(
  name: BulkOperation,
  files: readonly Pick<File, "id">[],
  showReceipt: (change: string) => void,
): Promise<void> {
  const ids = files.map(({ id }) => id);
  const results: FileResult[] = [];
  let receipt: string | undefined;
  try {
    for (let offset = 0; offset < ids.length; offset += MAX_FILES_PER_API_CALL) {
      const response = await callApi(name, {
        body: { files: ids.slice(offset, offset + MAX_FILES_PER_API_CALL) },
      });
      results.push(...response.results);
      if ("purge" in response) receipt = response.purge?.id ?? receipt;
    }
  } catch (error) {
    toast.error(words.partialFailure(ids.length - results.length), error);
  }
  void invalidateOperations(INVALIDATED_BY_FILE_CHANGE);
  const rejected = results.filter(({ error }) => error);
  const done = results.filter(({ error }) => !error).map(({ file }) => ({ id: file }));
  if (rejected.length > 0) {
    toast.error(words.partialFailure(rejected.length), new Error(rejected[0]?.error?.message));
  }
  showDeployWarning(results);
  if (done.length === 0) return;
  if (name === "trashFiles") {
    const undo = () => void runBulkOperation("restoreFiles", done, showReceipt);
    toast.success(words.trashed(done.length), { label: words.undo, run: undo });
  } else if (name === "restoreFiles") toast.success(words.restored(done.length));
  else {
    const id = receipt;
    const action = id ? { label: words.receipt, run: () => showReceipt(id) } : undefined;
    toast.success(words.deleted(done.length), action);
  }
}

export function showDeployWarning(results: readonly Pick<File, "warning">[]): void {
  const warning = results.find((result) => result.warning)?.warning;
  if (warning) toast.error(words.deployAffected, new Error(warning));
}

/** A file's place: its vault's ID and its name. */
interface FileLocation {
  vault: string;
  name: string;
}

/** Moves files one at a time. Files that fail to move stay in place. */
export async function moveFiles(
  files: readonly File[],
  to: (file: File) => FileLocation,
): Promise<void> {
  const problems: unknown[] = [];
  const moved: Pick<File, "warning">[] = [];
  for (const file of files) {
    await moveFile(file, to(file)).then(
      (result) => moved.push(result),
      (error) => problems.push(error),
    );
  }
  showDeployWarning(moved);
  void invalidateOperations(INVALIDATED_BY_FILE_CHANGE);
  if (problems.length > 0) toast.error(words.partialFailure(problems.length), problems[0]);
  if (problems.length < files.length) toast.success(words.moved(files.length - problems.length));
}

/** Moves a file only from the place where the list showed it. A list has no ETags, so the file is read first. */
async function moveFile(listed: File, to: FileLocation) {
  const { resource: current, ifMatch } = await fetchSnapshot("getFile", listed.id);
  if (current.vaultId !== listed.vaultId || current.name !== listed.name) {
    throw new Error(words.moveConflict);
  }
  const body = changedFields(to, { vault: listed.vaultId, name: listed.name });
  return callApi("updateFile", { id: listed.id, ifMatch, body });
}
