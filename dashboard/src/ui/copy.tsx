/** Copy-to-clipboard controls for IDs, URLs and CLI commands. */

import { Check, Copy } from "lucide-react";
import { useEffect, useState } from "react";
import { escapeInvisible } from "@/format/escape";
import { selectTranslation } from "@/format/words";
import { cn } from "./classes";
import { toast } from "./toast";

const words = selectTranslation({
  en: {
    copy: "Copy",
    copied: "Copied",
    copyId: "Copy ID",
    copyCommand: "Copy command",
    failed: "The browser blocked clipboard access. Select the text and copy it manually",
  },
});

interface CopyProps {
  text: string;
  /** The button's accessible label, such as "Copy ID". */
  label?: string;
  className?: string;
}

export function CopyButton({ text, label = words.copy, className }: CopyProps) {
  const [isCopied, setCopied] = useState(false);
  useEffect(() => {
    if (!isCopied) return;
    const timer = setTimeout(() => setCopied(false), 1_500);
    return () => clearTimeout(timer);
  }, [isCopied]);
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setCopied(true),
      () => toast.error(words.failed),
    );
  const Icon = isCopied ? Check : Copy;
  return (
    <button
      type="button"
      onClick={copy}
      aria-label={isCopied ? words.copied : label}
      title={label}
      className={cn(
        "-my-0.5 inline-grid size-6 flex-none place-items-center rounded-sm text-muted-foreground hover:bg-muted hover:text-foreground",
        className,
      )}
    >
      <Icon className="size-[13px]" />
    </button>
  );
}

/** Shows the start and end of an ID, where similar IDs differ. The button copies the whole ID. */
export function CopyableId({ value, showFull = false }: { value: string; showFull?: boolean }) {
  const isShort = showFull || value.length <= 14;
  return (
    <span
      className="inline-flex items-center align-top font-mono text-[0.92em] whitespace-nowrap"
      title={value}
    >
      {isShort ? value : value.slice(0, 6)}
      {!isShort && <span className="px-px text-muted-foreground">…</span>}
      {!isShort && value.slice(-5)}
      <CopyButton text={value} label={words.copyId} />
    </span>
  );
}

/** Shows a copyable CLI command: `<CopyableCommand>wcdn purge --all</CopyableCommand>`. */
export function CopyableCommand({ children }: { children: string }) {
  return (
    <div className="flex min-h-control min-w-0 items-center gap-2 rounded-sm bg-muted pl-2 font-mono text-xs">
      <code className="min-w-0 flex-1 py-[5px] wrap-anywhere">
        <span className="text-muted-foreground select-none">$ </span>
        {escapeInvisible(children)}
      </code>
      <CopyButton text={children} label={words.copyCommand} className="mr-0.5" />
    </div>
  );
}
