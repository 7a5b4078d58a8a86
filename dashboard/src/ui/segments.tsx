/** Segmented control for choosing among a few visible options, such as a metric, view or time range. */

import type { KeyboardEvent, ReactNode } from "react";

interface Props<Choice extends string> {
  /** The control's accessible name. */
  label: string;
  of: readonly (readonly [choice: Choice, name: ReactNode])[];
  value: Choice;
  change: (choice: Choice) => void;
}

export function SegmentedControl<Choice extends string>({
  label,
  of,
  value,
  change,
}: Props<Choice>) {
  // Only one option is a tab stop. Arrow keys reach the others.
  const stop = of.some(([choice]) => choice === value) ? value : of[0]?.[0];
  return (
    // biome-ignore lint/a11y/useSemanticElements: some browsers cannot make a fieldset a flex container, and these are not form fields
    <div
      role="group"
      aria-label={label}
      className="inline-flex justify-self-start divide-x overflow-hidden rounded-sm border bg-card"
    >
      {of.map(([choice, name]) => (
        <button
          key={choice}
          type="button"
          aria-pressed={choice === value}
          tabIndex={choice === stop ? 0 : -1}
          onClick={() => choice !== value && change(choice)}
          onKeyDown={moveFocus}
          className="h-[26px] px-2.5 text-xs text-muted-foreground focus-visible:-outline-offset-2 aria-pressed:bg-muted aria-pressed:font-semibold aria-pressed:text-foreground max-sm:h-9"
        >
          {name}
        </button>
      ))}
    </div>
  );
}

/** Moves focus: arrow keys wrap around, and Home and End jump to the first and last option. */
function moveFocus(event: KeyboardEvent<HTMLButtonElement>) {
  const all = [...(event.currentTarget.parentElement?.querySelectorAll("button") ?? [])];
  const at = all.indexOf(event.currentTarget);
  const next = { ArrowLeft: at - 1, ArrowRight: (at + 1) % all.length, Home: 0, End: -1 };
  const to = next[event.key as keyof typeof next];
  if (to === undefined) return;
  event.preventDefault();
  all.at(to)?.focus();
}
