/** Form controls. */

import { Search } from "lucide-react";
import { type ComponentProps, type ReactNode, useId } from "react";
import { cn } from "./classes";

const FIELD_CLASS =
  "h-8 w-full min-w-0 rounded-sm border border-input bg-card px-2 max-sm:h-9 disabled:text-muted-foreground";

export function Input({ className, ...rest }: ComponentProps<"input">) {
  return <input className={cn(FIELD_CLASS, className)} {...rest} />;
}

export function TextArea({ className, ...rest }: ComponentProps<"textarea">) {
  return <textarea className={cn(FIELD_CLASS, "h-auto min-h-20 py-1.5", className)} {...rest} />;
}

/** Renders a native select, which works everywhere with keyboard and touch. */
export function Select({ className, ...rest }: ComponentProps<"select">) {
  return <select className={cn(FIELD_CLASS, "w-auto", className)} {...rest} />;
}

export function Checkbox({ className, ...rest }: Omit<ComponentProps<"input">, "type">) {
  return (
    <input type="checkbox" className={cn("block size-4 accent-primary", className)} {...rest} />
  );
}

/** Renders the page's search box, which the `/` shortcut focuses. */
export function SearchField({ className, ...rest }: ComponentProps<"input">) {
  return (
    <div className={cn("relative", className)}>
      <Search
        aria-hidden
        className="absolute top-2 left-2 size-3.5 text-muted-foreground max-sm:top-2.5"
      />
      <Input type="search" data-search="" className="pl-7" {...rest} />
    </div>
  );
}

interface FieldProps {
  label: string;
  /** Help text that explains the field's purpose or format. */
  hint?: ReactNode;
  /** The validation error, as reported by the control plane. */
  problem?: string | undefined;
  /** Renders the control, given its ID and ARIA attributes. */
  children: (control: {
    id: string;
    "aria-describedby": string;
    "aria-invalid": boolean;
  }) => ReactNode;
}

export function Field({ label, hint, problem, children }: FieldProps) {
  const id = useId();
  const descriptionId = `${id}-about`;
  return (
    <div className="grid gap-1">
      <label htmlFor={id} className="font-medium">
        {label}
      </label>
      {children({ id, "aria-describedby": descriptionId, "aria-invalid": problem !== undefined })}
      <p
        id={descriptionId}
        className={cn("text-xs text-muted-foreground", problem && "text-destructive")}
      >
        {problem ?? hint}
      </p>
    </div>
  );
}
