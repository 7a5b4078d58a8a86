/** Controls to cordon a node (stop new traffic to it) with a reason, and to uncordon it. */

import type { Node } from "@wcdn/client";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isServing } from "@/format/nodes";
import { wcdnCommand } from "@/format/shell";
import { Button } from "@/ui/button";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Notice } from "@/ui/notice";
import { words } from "./words";

const CORDON_MUTATION_OPTIONS = {
  invalidates: ["listNodes" as const, "listRegions" as const, "getStatus" as const],
};

interface ButtonProps {
  node: Node;
  /** Opens the confirmation dialog for cordoning. */
  onRequestConfirm: (node: Node) => void;
}

export function CordonButton({ node, onRequestConfirm }: ButtonProps) {
  const uncordon = useApiMutation("uncordonNode", {
    ...CORDON_MUTATION_OPTIONS,
    successMessage: (_, { id }) => words.toasts.uncordoned(id),
    errorMessage: words.toasts.uncordonFailed,
  });
  const canCordon = useCanCall("cordonNode");
  const canUncordon = useCanCall("uncordonNode");
  if (node.cordoned) {
    return (
      canUncordon && (
        <Button disabled={uncordon.isPending} onClick={() => uncordon.mutate({ id: node.node })}>
          {words.uncordon}
        </Button>
      )
    );
  }
  return canCordon && <Button onClick={() => onRequestConfirm(node)}>{words.cordon}</Button>;
}

interface DialogProps {
  node: Node;
  nodes: readonly Node[];
  close: () => void;
}

export function CordonDialog({ node, nodes, close }: DialogProps) {
  const cordon = useApiMutation("cordonNode", {
    ...CORDON_MUTATION_OPTIONS,
    successMessage: (_, { id }) => words.toasts.cordoned(id),
  });
  const { confirm: confirmText } = words;
  const isLast = !nodes.some(
    (candidate) =>
      candidate.region === node.region && candidate.node !== node.node && isServing(candidate),
  );
  const submit = (fields: FormData) => {
    const reason = String(fields.get("reason")).trim();
    cordon.mutate({ id: node.node, body: { reason } }, { onSuccess: close });
  };
  return (
    <FormDialog
      title={confirmText.title(node.node)}
      submitLabel={confirmText.action}
      close={close}
      onSubmit={submit}
      mutation={cordon}
      isDestructive={isLast}
      command={(fields) =>
        wcdnCommand("edges cordon", [node.node], {
          reason: String(fields.get("reason")).trim() || "TEXT",
        })
      }
    >
      {isLast && <Notice tone="bad">{confirmText.lastNodeWarning(node.region)}</Notice>}
      <p>{confirmText.detail}</p>
      <Field label={confirmText.reason} hint={confirmText.reasonHint}>
        {(control) => (
          <Input {...control} name="reason" required maxLength={200} autoComplete="off" />
        )}
      </Field>
    </FormDialog>
  );
}
