/** Shows a toast for a submitted change, with a link to its receipt. */

import { useNavigate } from "@tanstack/react-router";
import type { Change } from "@wcdn/client";
import { toast } from "@/ui/toast";
import { words } from "./words";

export function useReceiptToast() {
  const navigate = useNavigate();
  return (title: string, { id }: Pick<Change, "id">) =>
    toast.success(title, {
      label: words.form.showReceipt,
      run: () => void navigate({ to: "/purges", search: { id } }),
    });
}
