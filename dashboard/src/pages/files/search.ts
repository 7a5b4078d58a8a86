/** What the page shows, as its address says it. */

import { useNavigate } from "@tanstack/react-router";

export interface Shown {
  /** Its id or its name. */
  vault?: string | undefined;
  /** What names begin with. */
  prefix?: string | undefined;
  /** What names have in them. */
  q?: string | undefined;
  tag?: string | undefined;
  trashed?: string | undefined;
  /** Lists the files of all subfolders, without folder rows. */
  flat?: string | undefined;
  /** The file that is open. */
  id?: string | undefined;
}

/** Shows something else; what is not named stays. */
export function useShow(): (change: Shown) => void {
  const navigate = useNavigate();
  return (change) => void navigate({ to: "/files", search: (known) => ({ ...known, ...change }) });
}
