/** Renders untrusted text. It isolates the text's direction, and reveals bidirectional and invisible characters. */

import { escapeInvisible } from "@/format/escape";
import { cn } from "./classes";

/** Truncation styles. Text is left-aligned in lists, whatever its writing direction. */
const TRUNCATION_CLASSES = {
  line: "block truncate text-left",
  lines: "line-clamp-2 text-left wrap-anywhere",
};

interface Props {
  of: string | null | undefined;
  /** Truncates to one or two lines, with the full text in the tooltip. Omit it to show all the text. */
  fit?: keyof typeof TRUNCATION_CLASSES;
  /** Placeholder for empty text. */
  none?: string;
  className?: string;
}

export function UntrustedText({ of, fit, none, className }: Props) {
  if (!of && none) return <span className="text-muted-foreground">{none}</span>;
  const text = escapeInvisible(of ?? "");
  return (
    <bdi
      title={fit && text}
      className={cn(fit === undefined ? "wrap-anywhere" : TRUNCATION_CLASSES[fit], className)}
    >
      {text}
    </bdi>
  );
}
