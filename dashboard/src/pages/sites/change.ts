/** Shared handling of changes to a site: cache invalidation and the confirmation toast. */

import type { Change } from "@wcdn/client";
import type { Operation } from "@/api/session";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { toast } from "@/ui/toast";

export const INVALIDATED_BY_SITE_CHANGE: Operation[] = [
  "listSites",
  "getSite",
  "listDeploys",
  "listDomains",
  "listVaults",
  "getUsageSummary",
];

/** Returns a function that confirms an action, with a link to the receipt if there is a change. */
export function useChangeToast(): (title: string, change: Change | null | undefined) => void {
  const showReceiptToast = useReceiptToast();
  return (title, change) => (change ? showReceiptToast(title, change) : toast.success(title));
}
