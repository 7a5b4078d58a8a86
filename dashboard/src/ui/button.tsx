/** Buttons. A label is a verb with its object. */

import { cva, type VariantProps } from "class-variance-authority";
import { X } from "lucide-react";
import type { ComponentProps } from "react";
import { selectTranslation } from "@/format/words";
import { cn } from "./classes";

const words = selectTranslation({ en: { close: "Close" } });

export const buttonVariants = cva(
  "inline-flex min-h-control items-center justify-center gap-1.5 rounded-sm border px-2.5 py-[3px] " +
    "font-medium whitespace-nowrap no-underline disabled:cursor-not-allowed " +
    "disabled:border-border disabled:bg-muted disabled:text-muted-foreground",
  {
    variants: {
      kind: {
        default: "border-border bg-card hover:border-input [&>svg]:text-muted-foreground",
        /** The primary action. */
        primary: "border-primary bg-primary text-primary-foreground hover:brightness-108",
        ghost:
          "border-transparent px-2 hover:bg-muted disabled:border-transparent disabled:bg-transparent [&>svg]:text-muted-foreground",
        /** Opens the confirmation for a destructive action. */
        danger:
          "border-border bg-card text-destructive hover:border-destructive-line hover:bg-destructive-soft",
        /** Confirms a destructive action. */
        dangerSolid: "border-destructive-fill bg-destructive-fill text-white",
      },
      size: { text: "", icon: "size-control px-0 py-0" },
    },
    defaultVariants: { kind: "default", size: "text" },
  },
);

type Props = ComponentProps<"button"> & VariantProps<typeof buttonVariants>;

/** Renders a button. To style a link as a button, use `className={buttonVariants()}`. */
export function Button({ kind, size, className, type = "button", ...rest }: Props) {
  return <button type={type} className={cn(buttonVariants({ kind, size }), className)} {...rest} />;
}

/** Closes a panel or detail view. */
export function CloseButton({ close }: { close: () => void }) {
  return (
    <Button kind="ghost" size="icon" aria-label={words.close} onClick={close}>
      <X />
    </Button>
  );
}
