/** Renders untrusted text. It isolates the text's direction, and reveals bidirectional and invisible characters. */

import { escapeInvisible } from "@/format/escape";
import { cn } from "./classes";

/** Truncation styles. Text is left-aligned in lists, whatever its writing direction. */
const TRUNCATION_CLASSES = {
  line: "block truncate text-left",
  lines: "line-clamp-2 text-left wrap-anywhere",
};

interface Props {
  text: string | null | undefined;
  /** Truncates to one or two lines, with the full text in the tooltip. Omit it to show all the text. */
  truncate?: keyof typeof TRUNCATION_CLASSES;
  /** Placeholder for empty text. */
  placeholder?: string;
  className?: string;
}

export function UntrustedText({ text, truncate, placeholder, className }: Props) {
  if (!text && placeholder) return <span className="text-muted-foreground">{placeholder}</span>;
  const escaped = escapeInvisible(text ?? "");
  return (
    <bdi
      title={truncate && escaped}
      className={cn(
        truncate === undefined ? "wrap-anywhere" : TRUNCATION_CLASSES[truncate],
        className,
      )}
    >
      {escaped}
    </bdi>
  );
}
