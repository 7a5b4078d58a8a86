/** Search parameters of the Files page. */

import { useNavigate } from "@tanstack/react-router";

export const EXPIRY_FILTER_DAYS = [7, 30, 90];

export interface FilesSearchParams {
  /** Vault ID or name. */
  vault?: string | undefined;
  /** Prefix that file names must start with. */
  prefix?: string | undefined;
  /** Text that file names must contain. */
  q?: string | undefined;
  tag?: string | undefined;
  /** Period within which the files expire, such as "30d". */
  expires?: string | undefined;
  trashed?: string | undefined;
  /** Lists the files of all subfolders, without folder rows. */
  flat?: string | undefined;
  /** ID of the open file. */
  id?: string | undefined;
}

/** Returns a function that updates the given search parameters and keeps the others. */
export function useUpdateSearchParams(): (change: FilesSearchParams) => void {
  const navigate = useNavigate();
  return (change) =>
    void navigate({ to: "/files", search: (current) => ({ ...current, ...change }) });
}
