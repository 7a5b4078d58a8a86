/** Segmented control for choosing among a few visible options, such as a metric, view or time range. */

import type { KeyboardEvent, ReactNode } from "react";

interface Props<Choice extends string> {
  /** The control's accessible name. */
  label: string;
  options: readonly (readonly [choice: Choice, name: ReactNode])[];
  value: Choice;
  onChange: (choice: Choice) => void;
}

export function SegmentedControl<Choice extends string>({
  label,
  options,
  value,
  onChange,
}: Props<Choice>) {
  // Only one option is a tab stop. Arrow keys reach the others.
  const tabStop = options.some(([choice]) => choice === value) ? value : options[0]?.[0];
  return (
    // biome-ignore lint/a11y/useSemanticElements: some browsers cannot make a fieldset a flex container, and these are not form fields
    <div
      role="group"
      aria-label={label}
      className="inline-flex justify-self-start divide-x overflow-hidden rounded-sm border bg-card"
    >
      {options.map(([choice, name]) => (
        <button
          key={choice}
          type="button"
          aria-pressed={choice === value}
          tabIndex={choice === tabStop ? 0 : -1}
          onClick={() => choice !== value && onChange(choice)}
          onKeyDown={moveFocus}
          className="h-[26px] px-2.5 text-xs whitespace-nowrap text-muted-foreground focus-visible:-outline-offset-2 aria-pressed:bg-muted aria-pressed:font-semibold aria-pressed:text-foreground max-sm:h-9"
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
  const index = all.indexOf(event.currentTarget);
  const next = { ArrowLeft: index - 1, ArrowRight: (index + 1) % all.length, Home: 0, End: -1 };
  const to = next[event.key as keyof typeof next];
  if (to === undefined) return;
  event.preventDefault();
  all.at(to)?.focus();
}
