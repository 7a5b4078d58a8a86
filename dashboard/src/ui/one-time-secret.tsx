/** Dialog for a secret that is shown only once. It stays open until the user confirms having stored the secret. */

import { TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { useConfirmUnload } from "./confirm-unload";
import { CopyButton } from "./copy";
import { Dialog } from "./dialog";
import { useSecretDialogs } from "./one-time-secret/store";

const words = selectTranslation({
  en: {
    warning: "Copy this secret now. It will not be shown again.",
    done: "I have stored it",
    copy: (name: string) =>
      `Copy ${name.replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase())}`,
  },
});

interface OneTimeSecret {
  title: string;
  /** Labels and values: `[["Secret", "whsec_…"]]`. */
  secrets: readonly (readonly [name: string, text: string])[];
  /** Instructions for using the secret. */
  detail: ReactNode;
}

/** Shows a secret above whichever page is open. Call it from a mutation's `onResult`. */
export function revealSecret(secret: OneTimeSecret): void {
  const dialog = <SecretDialog key={secret.secrets.join()} {...secret} />;
  useSecretDialogs.setState((dialogs) => [...dialogs, dialog], true);
}

function SecretDialog({ title, secrets, detail }: OneTimeSecret) {
  useConfirmUnload();
  const acknowledge = () => useSecretDialogs.setState((dialogs) => dialogs.slice(1), true);
  const action = (
    <Button kind="primary" onClick={acknowledge}>
      {words.done}
    </Button>
  );
  return (
    // Escape and clicks outside do not close the dialog, because the secret cannot be shown again.
    <Dialog isOpen preventDismiss wide close={() => {}} title={title} actions={action}>
      <p className="flex items-start gap-2 font-semibold text-warn">
        <TriangleAlert aria-hidden className="mt-0.5" />
        {words.warning}
      </p>
      {secrets.map(([name, text]) => (
        <CopyableField key={name} name={name} text={text} />
      ))}
      <div className="text-muted-foreground">{detail}</div>
    </Dialog>
  );
}

/** Shows a labelled value, which may have several lines, with a copy button. */
export function CopyableField({ name, text }: { name: string; text: string }): ReactNode {
  return (
    <div className="grid gap-1">
      <span className="font-medium">{name}</span>
      <div className="flex items-start gap-2 rounded-sm border border-input bg-muted py-1.5 pr-1 pl-2">
        <code className="min-w-0 flex-1 whitespace-pre-wrap wrap-anywhere select-all">{text}</code>
        <CopyButton text={text} label={words.copy(name)} />
      </div>
    </div>
  );
}
