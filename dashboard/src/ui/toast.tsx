/** Toast notifications at the bottom right: `toast.success("Link copied")`. */

import { ApiError } from "@wcdn/client";
import { prefetch } from "./prefetch";
import { type ToastAction, type ToastMessage, useToastStore } from "./toast/store";

/**
 * Loads the viewport even before the first toast. Screen readers announce additions to a live region, but not its
 * initial content.
 */
const loadToastViewport = prefetch(async () => {
  const { default: Viewport } = await import("./toast/viewport");
  useToastStore.setState({ Viewport });
});

function enqueueToast(message: ToastMessage): void {
  useToastStore.setState(({ queue }) => ({ queue: [...queue, message] }));
  // If loading fails while offline, the message appears with the next toast.
  loadToastViewport().catch(() => {});
}

export const toast = {
  success(title: string, action?: ToastAction): void {
    enqueueToast({ title, type: "done", timeout: action ? 10_000 : 4_000, action });
  },
  /** Shows an error toast that stays until it is closed. */
  error(title: string, error?: unknown, action?: ToastAction): void {
    const reason = error instanceof Error ? error.message : undefined;
    const request = error instanceof ApiError && error.requestId ? ` (${error.requestId})` : "";
    enqueueToast({
      title,
      description: reason && `${reason}${request}`,
      type: "failed",
      timeout: 0,
      action,
    });
  },
};

export function Toasts() {
  const Viewport = useToastStore((item) => item.Viewport);
  return Viewport && <Viewport />;
}
