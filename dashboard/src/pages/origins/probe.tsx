/** Button that probes origins immediately and reports the result. */

import { RotateCw } from "lucide-react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Button } from "@/ui/button";
import { words } from "./words";

/** Probes the named origins, or all origins if `names` is empty. */
export function ProbeButton({ names = [] }: { names?: string[] }) {
  const probe = useApiMutation("probeOrigins", {
    invalidates: ["getOriginHealth"],
    successMessage: ({ items }) => {
      const passed = items.filter((item) => item.probe?.result === "ok").length;
      return words.toasts.probed(passed, items.length);
    },
    errorMessage: words.toasts.probeFailed,
  });
  if (!useCanCall("probeOrigins")) return null;
  return (
    <Button disabled={probe.isPending} onClick={() => probe.mutate({ body: { names } })}>
      <RotateCw />
      {names.length > 0 ? words.probe : words.probeAll}
    </Button>
  );
}
