/** The queue of toasts that are waiting to be shown. */

import type { ComponentType } from "react";
import { create } from "zustand";

/** A button in a toast, such as undo or a link to details. */
export interface ToastAction {
  label: string;
  run: () => void;
}

export interface ToastMessage {
  title: string;
  description?: string | undefined;
  type: "done" | "failed";
  /** Display time in milliseconds. With 0, the toast stays until it is closed. */
  timeout: number;
  action?: ToastAction | undefined;
}

interface ToastStore {
  /** Messages that are waiting to be shown. */
  queue: readonly ToastMessage[];
  /** The component that shows the messages, once it has loaded. */
  Viewport?: ComponentType;
}

export const useToastStore = create<ToastStore>(() => ({ queue: [] }));
