/** Checkbox with a clickable label. */

import { type ComponentProps, useId } from "react";
import { cn } from "./classes";
import { Checkbox } from "./field";

interface Props extends ComponentProps<typeof Checkbox> {
  /** Called on each change. Uncontrolled forms do not need it. */
  onCheckedChange?: (isOn: boolean) => void;
}

export function LabeledCheckbox({ onCheckedChange, title, className, children, ...rest }: Props) {
  const id = useId();
  return (
    <span title={title} className={cn("flex min-h-7 items-start gap-2 py-1", className)}>
      <Checkbox
        id={id}
        className="mt-0.5 flex-none"
        {...(onCheckedChange && { onChange: ({ target }) => onCheckedChange(target.checked) })}
        {...rest}
      />
      <label htmlFor={id} className="min-w-0">
        {children}
      </label>
    </span>
  );
}
