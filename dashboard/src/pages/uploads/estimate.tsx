/** The estimated cost that the user sees before confirming an upload or a deploy. */

import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import type { CostEstimate } from "@wcdn/client";
import { useId } from "react";
import { formatWal } from "@/format/cost";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { WarningList } from "./review-findings";
import { words } from "./words";

/** The confirm button waits for the estimate, so a slow estimate must fail. */
const TIMEOUT_MS = 15_000;

const { estimate: text } = words;

/** Requests an estimate for the calling dialog, and again whenever `inputs` change. */
export function useCostEstimate(
  inputs: readonly unknown[],
  request: (signal: AbortSignal) => Promise<CostEstimate>,
  enabled = true,
): UseQueryResult<CostEstimate> {
  return useQuery({
    queryKey: ["estimateCost", useId(), ...inputs],
    queryFn: ({ signal }) =>
      new Promise<CostEstimate>((resolve, reject) => {
        const timer = setTimeout(() => reject(new Error(text.timeout)), TIMEOUT_MS);
        request(signal)
          .then(resolve, reject)
          .finally(() => clearTimeout(timer));
      }),
    enabled,
    gcTime: 0,
    retry: false,
    networkMode: "always",
  });
}

export function EstimatedCost({ estimate }: { estimate: UseQueryResult<CostEstimate> }) {
  const [summary, detail] = describeEstimate(estimate);
  return (
    <>
      <p role="status" className="min-h-14 rounded-sm bg-muted px-3 py-2">
        <b>{summary}</b> <small className="block text-xs text-muted-foreground">{detail}</small>
      </p>
      {estimate.data && <ExceededLimits estimate={estimate.data} />}
    </>
  );
}

/** Lists the files that would be rejected, or accepted but never stored. */
function ExceededLimits({ estimate }: { estimate: CostEstimate }) {
  const { oversizedFiles = [], maxFileBytes = 0, warnings = [] } = estimate;
  const limit = formatQuantity(byteQuantity(maxFileBytes));
  const rejected = oversizedFiles.length > 0 ? [text.oversized(oversizedFiles.length, limit)] : [];
  return <WarningList warnings={[...rejected, ...warnings]} />;
}

function describeEstimate({ data, error }: UseQueryResult<CostEstimate>): [string, string?] {
  if (error) return [text.failed, escapeInvisible(error.message)];
  if (!data) return [text.loading];
  const { costFrost, files, bytes, blobs } = data;
  if (typeof costFrost !== "number") return [text.tusky];
  const size = formatQuantity(byteQuantity(bytes));
  return [
    text.cost(formatWal(costFrost)),
    blobs > 0 ? text.detail(files, size, blobs) : text.nothingNew,
  ];
}
