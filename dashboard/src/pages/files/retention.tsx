/** How long a vault's files are stored on Walrus, in days and in epochs. */

import { useApiQuery } from "@/api/calls";
import { Notice } from "@/ui/notice";
import { words } from "./words";

const DAY_SECONDS = 86_400;

/** Shows the server's default if `epochs` is not set, and no days if the epoch length is unknown. */
export function RetentionPeriod({ epochs }: { epochs: number | null | undefined }) {
  const { defaultEpochs, epochSeconds } = useApiQuery("getCaller").data ?? {};
  const count = epochs || defaultEpochs;
  if (!count) return words.unknownRetention;
  const period = describePeriod(count, epochSeconds);
  return epochs ? period : words.defaultRetention(period);
}

/** Says when the files of a vault without renewal disappear. */
export function NoRenewalNotice({ epochs }: { epochs: number | null | undefined }) {
  const { defaultEpochs, epochSeconds } = useApiQuery("getCaller").data ?? {};
  const count = epochs || defaultEpochs;
  if (!count) return <Notice tone="warn">{words.disappearsAfterRetention}</Notice>;
  return <Notice tone="warn">{words.disappearsWithin(describePeriod(count, epochSeconds))}</Notice>;
}

function describePeriod(epochs: number, epochSeconds: number | undefined): string {
  return epochSeconds
    ? words.retention((epochs * epochSeconds) / DAY_SECONDS, epochs)
    : words.epochCount(epochs);
}
