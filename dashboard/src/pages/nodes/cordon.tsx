/** Controls to cordon a node (stop new traffic to it) with a reason, and to uncordon it. */

import type { Node } from "@wcdn/client";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isServing } from "@/format/nodes";
import { wcdn } from "@/format/shell";
import { Button } from "@/ui/button";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Notice } from "@/ui/notice";
import { words } from "./words";

const INVALIDATE_NODES = { outdates: ["listNodes" as const] };

interface ButtonProps {
  node: Node;
  /** Opens the confirmation dialog for cordoning. */
  ask: (node: Node) => void;
  kind?: "plain" | "bare";
}

export function CordonButton({ node, ask, kind = "plain" }: ButtonProps) {
  const uncordon = useApiMutation("uncordonNode", {
    ...INVALIDATE_NODES,
    done: (_, { id }) => words.done.uncordoned(id),
    failed: words.done.notUncordoned,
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
  return (
    canCordon && (
      <Button kind={kind} onClick={() => ask(node)}>
        {words.cordon}
      </Button>
    )
  );
}

interface DialogProps {
  node: Node;
  nodes: readonly Node[];
  close: () => void;
}

export function CordonDialog({ node, nodes, close }: DialogProps) {
  const cordon = useApiMutation("cordonNode", {
    ...INVALIDATE_NODES,
    done: (_, { id }) => words.done.cordoned(id),
  });
  const { ask } = words;
  const isLast = !nodes.some(
    (it) => it.region === node.region && it.node !== node.node && isServing(it),
  );
  const submit = (fields: FormData) => {
    const reason = String(fields.get("reason")).trim();
    cordon.mutate({ id: node.node, body: { reason } }, { onSuccess: close });
  };
  return (
    <FormDialog
      title={ask.title(node.node)}
      action={ask.action}
      close={close}
      submit={submit}
      change={cordon}
      harms={isLast}
      line={(fields) =>
        wcdn("nodes cordon", [node.node], { reason: String(fields.get("reason")).trim() || "TEXT" })
      }
    >
      {isLast && <Notice tone="bad">{ask.last(node.region)}</Notice>}
      <p>{ask.detail}</p>
      <Field label={ask.reason} hint={ask.reasonHint}>
        {(control) => (
          <Input {...control} name="reason" required maxLength={200} autoComplete="off" />
        )}
      </Field>
    </FormDialog>
  );
}
