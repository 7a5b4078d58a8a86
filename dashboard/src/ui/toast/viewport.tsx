/** Renders the queued toasts. */

import { Toast } from "@base-ui/react/toast";
import { Check, CircleX, X } from "lucide-react";
import { useEffect } from "react";
import { selectTranslation } from "@/format/words";
import { Button } from "../button";
import { cn } from "../classes";
import { useToastStore } from "./store";

const words = selectTranslation({ en: { close: "Close" } });

const toastManager = Toast.createToastManager();

/** Moves queued messages to the toast manager. */
function flushQueue() {
  const { queue } = useToastStore.getState();
  if (queue.length === 0) return;
  useToastStore.setState({ queue: [] });
  for (const { action, ...rest } of queue) {
    const actionOptions = action && {
      actionProps: { children: action.label, onClick: action.run },
    };
    toastManager.add({ ...rest, ...actionOptions });
  }
}

export default function ToastViewport() {
  useEffect(() => {
    flushQueue();
    return useToastStore.subscribe(flushQueue);
  }, []);
  return (
    <Toast.Provider toastManager={toastManager} limit={3}>
      <Toast.Portal>
        <Toast.Viewport className="fixed right-4 bottom-4 z-50 grid w-[min(400px,calc(100vw-2rem))] gap-2">
          <ToastList />
        </Toast.Viewport>
      </Toast.Portal>
    </Toast.Provider>
  );
}

function ToastList() {
  const { toasts } = Toast.useToastManager();
  return toasts.map((item) => {
    const hasFailed = item.type === "failed";
    return (
      <Toast.Root
        key={item.id}
        toast={item}
        className={cn(
          "animate-appear rounded-md border bg-popover shadow-pop data-limited:hidden",
          hasFailed && "border-destructive-line",
        )}
      >
        <Toast.Content className="grid min-h-11 grid-cols-[16px_minmax(0,1fr)_auto_auto] items-center gap-2 py-1.5 pr-2 pl-3">
          {hasFailed && <CircleX className="text-destructive" />}
          {item.type === "done" && <Check className="text-primary" />}
          <div className="min-w-0 break-words">
            <Toast.Title className={cn("text-sm font-normal", hasFailed && "font-semibold")} />
            <Toast.Description className="text-xs text-muted-foreground" />
          </div>
          <Toast.Action render={<Button kind="ghost" className="text-primary" />} />
          <Toast.Close render={<Button kind="ghost" size="icon" aria-label={words.close} />}>
            <X />
          </Toast.Close>
        </Toast.Content>
      </Toast.Root>
    );
  });
}
