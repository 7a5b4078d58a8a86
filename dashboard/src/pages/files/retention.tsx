/** How long a vault's files are stored on Walrus, in days and in epochs. */

import { useApiQuery } from "@/api/calls";
import { words } from "./words";

const DAY_SECONDS = 86_400;

/** Shows the server's default if `epochs` is not set, and no days if the epoch length is unknown. */
export function RetentionPeriod({ epochs }: { epochs: number | null | undefined }) {
  const { defaultEpochs, epochSeconds } = useApiQuery("getCaller").data ?? {};
  const count = epochs || defaultEpochs;
  if (!count) return words.unknownRetention;
  const period = epochSeconds
    ? words.retention((count * epochSeconds) / DAY_SECONDS, count)
    : words.epochCount(count);
  return epochs ? period : words.defaultRetention(period);
}
