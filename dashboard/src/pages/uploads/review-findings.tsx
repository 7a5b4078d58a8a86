/** Shows the risks and warnings of an upload or a deploy, with a checkbox that accepts each risk. */

import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { ErrorNotice } from "@/ui/error-notice";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import type { ReviewState } from "./review";
import { words } from "./words";

const { review: text } = words;

export function ReviewFindings({ review }: { review: ReviewState }) {
  const { query, groups, excluded, setExcluded } = review;
  const { data, error, isFetching } = query;
  return (
    <>
      {excluded.length > 0 && (
        <Notice action={<Button onClick={() => setExcluded([])}>{text.undoSkip}</Button>}>
          {text.skipped} <UntrustedText text={excluded.join(", ")} />
        </Notice>
      )}
      {isFetching && !data && <Notice>{text.loading}</Notice>}
      {error && !isFetching && (
        <>
          <ErrorNotice title={text.failed} error={error} />
          <Button className="justify-self-start" onClick={() => void query.refetch()}>
            {text.retry}
          </Button>
        </>
      )}
      {groups.length > 0 && <RiskList review={review} />}
      {data && <WarningList warnings={[...data.warnings, ...data.review.hints]} />}
    </>
  );
}

function RiskList({ review }: { review: ReviewState }) {
  const { query, groups, setAccepted, excluded, setExcluded } = review;
  const skippable = groups.filter(({ canSkip, isAccepted }) => canSkip && !isAccepted);
  const skip = () => setExcluded([...excluded, ...skippable.map(({ value }) => value)]);
  return (
    <Notice tone="warn">
      <b>{text.risks(groups.length)}</b> {text.instructions}{" "}
      {!query.data?.review.encrypted && text.unencrypted}
      <fieldset aria-label={text.riskList} className="min-w-0">
        {groups.map((group) => (
          <LabeledCheckbox
            key={group.id}
            checked={group.isAccepted}
            onCheckedChange={(isOn) => setAccepted(group, isOn)}
          >
            {group.field === "allow" ? text.allow : text.accept}{" "}
            <UntrustedText text={group.value} className="font-mono text-xs" />{" "}
            {group.messages.map((message) => (
              <small key={message} className="block text-xs wrap-anywhere text-muted-foreground">
                {escapeInvisible(message)}
              </small>
            ))}
          </LabeledCheckbox>
        ))}
      </fieldset>
      {skippable.length > 0 && (
        <Button className="mt-1" onClick={skip}>
          {text.skip(skippable.length)}
        </Button>
      )}
    </Notice>
  );
}

/** Lists messages that stop nothing. Renders nothing if there are none. */
export function WarningList({ warnings }: { warnings: readonly string[] }) {
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warn">
      <ul aria-label={text.warnings} className="grid gap-1 wrap-anywhere">
        {[...new Set(warnings)].map((warning) => (
          <li key={warning}>{escapeInvisible(warning)}</li>
        ))}
      </ul>
    </Notice>
  );
}
