/** Renders a rule's runbook note, with text between backticks as code. */

import { escapeInvisible } from "@/format/escape";
import { UntrustedText } from "@/ui/untrusted-text";

export function Note({ children }: { children: string }) {
  const parts = escapeInvisible(children).split("`");
  // If a backtick is unmatched, render the note as plain text.
  if (parts.length % 2 === 0) return <UntrustedText of={children} />;
  return (
    <bdi>
      {parts.map((part, at) =>
        at % 2 === 0 ? (
          part
        ) : (
          // biome-ignore lint/suspicious/noArrayIndexKey: parts of one text, which have no other
          <code key={at} className="rounded-sm bg-muted px-1">
            {part}
          </code>
        ),
      )}
    </bdi>
  );
}
