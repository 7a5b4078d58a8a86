/** Renders a rule's runbook note, with text between backticks as code. */

import { escapeInvisible } from "@/format/escape";
import { UntrustedText } from "@/ui/untrusted-text";

export function AlertNote({ children }: { children: string }) {
  const parts = escapeInvisible(children).split("`");
  // If a backtick is unmatched, render the note as plain text.
  if (parts.length % 2 === 0) return <UntrustedText text={children} />;
  return (
    <bdi>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          // biome-ignore lint/suspicious/noArrayIndexKey: segments of one string have no other key
          <code key={index} className="rounded-sm bg-muted px-1">
            {part}
          </code>
        ),
      )}
    </bdi>
  );
}
