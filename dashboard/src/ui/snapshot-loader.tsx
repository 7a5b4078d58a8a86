/** Loads the current version of a resource for an edit dialog, and keeps it until the dialog closes. */

import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId } from "react";
import type { ResponseOf } from "@/api/calls";
import { fetchSnapshot, type Snapshot, type VersionedOperation } from "@/api/snapshot";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { Dialog } from "./dialog";
import { ErrorNotice } from "./error-notice";
import { SkeletonRows, useIsSlow } from "./state-view";

const words = selectTranslation({
  en: { loading: "Loading the form", failed: "Could not load the form", close: "Close" },
});

interface Props<Name extends VersionedOperation> {
  operation: Name;
  id: string;
  close: () => void;
  children: (snapshot: Snapshot<ResponseOf<Name>>) => ReactNode;
}

export function SnapshotLoader<Name extends VersionedOperation>({
  operation,
  id,
  close,
  children,
}: Props<Name>) {
  const { data, error } = useQuery({
    // Each dialog has its own entry, which no event or invalidation refreshes.
    queryKey: ["snapshot", useId(), operation, id],
    queryFn: () => fetchSnapshot(operation, id),
    staleTime: "static",
    gcTime: 0,
  });
  const isSlow = useIsSlow();
  if (data) return children(data);
  if (!error && !isSlow) return null;
  const actions = <Button onClick={close}>{words.close}</Button>;
  return (
    <Dialog isOpen close={close} title={error ? words.failed : words.loading} actions={actions}>
      {error ? <ErrorNotice error={error} /> : <SkeletonRows />}
    </Dialog>
  );
}
