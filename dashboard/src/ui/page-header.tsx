/** The page's name as its heading, with a status line and the main actions. */

import { CircleX, TriangleAlert } from "lucide-react";
import { type ReactNode, useEffect } from "react";
import type { Tone } from "./badge";

/** The status of a page. */
export interface PageStatus {
  tone: Tone;
  summary: string;
  detail?: string;
}

interface Props {
  /** The page's name in the navigation. Used as the heading and the tab title. */
  name: string;
  tone?: Tone;
  /** The status line, such as "3 active, 1 failing since 14:02 UTC". No final period. */
  summary: ReactNode;
  /** An explanation below the status line, in full sentences. */
  detail?: ReactNode;
  /** Set if the tone describes the detail, and the status line is neutral. */
  isDetailWarning?: boolean;
  /** The page's main buttons. */
  actions?: ReactNode;
}

export function PageHeader({
  name,
  tone = "ok",
  summary,
  detail,
  isDetailWarning,
  actions,
}: Props) {
  useEffect(() => {
    document.title = `${name} · WCDN`;
  }, [name]);
  const icon = "mt-0.5 size-4 shrink-0";
  const toneIcon = {
    ok: null,
    warn: <TriangleAlert aria-hidden className={`${icon} text-warn`} />,
    bad: <CircleX aria-hidden className={`${icon} text-destructive`} />,
  }[tone];
  return (
    <header className="grid items-start gap-x-4 gap-y-0.5 sm:grid-cols-[minmax(0,1fr)_auto]">
      <div className="grid min-w-0 gap-0.5">
        <h1 className="text-xl tracking-[-0.01em] max-sm:text-lg">{name}</h1>
        <p id="page-status" className="flex min-h-5 gap-1.5 text-md" aria-live="polite">
          {!isDetailWarning && toneIcon}
          <span className="min-w-0 wrap-anywhere">{summary}</span>
        </p>
        {detail && (
          <p className="flex max-w-[100ch] gap-1.5 text-muted-foreground">
            {isDetailWarning && toneIcon}
            <span className="min-w-0">{detail}</span>
          </p>
        )}
      </div>
      {actions && <div className="flex flex-wrap items-center gap-2 max-sm:mt-1.5">{actions}</div>}
    </header>
  );
}
