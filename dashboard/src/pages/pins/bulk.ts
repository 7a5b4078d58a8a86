/** Bulk pin and unpin, built on an API that changes one pin per request. */

import { useState } from "react";
import { callApi, type ParamsOf } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import { toast } from "@/ui/toast";

/** Maximum IDs per batch. More would take a minute and use much of the key's rate limit. */
export const MAX_BULK_PINS = 200;

interface BulkResultMessages {
  done: (count: number) => string;
  failed: (count: number) => string;
}

/** Sends the requests in sequence, continuing after failures. Reports the number that failed and the first error. */
export function useBulkPinChange(name: "pin" | "unpin", resultMessages: BulkResultMessages) {
  const [isRunning, setRunning] = useState(false);
  const run = async (all: readonly ParamsOf<"pin">[]) => {
    setRunning(true);
    const errors: unknown[] = [];
    for (const params of all) {
      try {
        await callApi(name, params);
      } catch (error) {
        errors.push(error);
      }
    }
    setRunning(false);
    void invalidateOperations(["listPins", "getPin", "explain"]);
    if (all.length > errors.length) toast.success(resultMessages.done(all.length - errors.length));
    if (errors.length > 0) toast.error(resultMessages.failed(errors.length), errors[0]);
  };
  return { run, isRunning };
}
