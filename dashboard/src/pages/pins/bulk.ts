/** Bulk pin and unpin, built on an API that changes one pin per request. */

import { useState } from "react";
import { type ParamsOf, request } from "@/api/calls";
import { invalidate } from "@/api/queries";
import { toast } from "@/ui/toast";

/** Maximum IDs per batch. More would take a minute and use much of the key's rate limit. */
export const MAX_BULK_PINS = 200;

interface ResultMessages {
  done: (many: number) => string;
  failed: (many: number) => string;
}

/** Sends the requests in sequence, continuing after failures. Reports the number that failed and the first error. */
export function useBulkPinChange(name: "pin" | "unpin", says: ResultMessages) {
  const [isRunning, setRunning] = useState(false);
  const run = async (all: readonly ParamsOf<"pin">[]) => {
    setRunning(true);
    const errors: unknown[] = [];
    for (const takes of all) {
      try {
        await request(name, takes);
      } catch (error) {
        errors.push(error);
      }
    }
    setRunning(false);
    void invalidate(["listPins", "getPin", "explain"]);
    if (all.length > errors.length) toast.done(says.done(all.length - errors.length));
    if (errors.length > 0) toast.failed(says.failed(errors.length), errors[0]);
  };
  return { run, isRunning };
}
