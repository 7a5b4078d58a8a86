/** The review of the deploy that the dialog's fields describe. */

import type { ReviewedDeploy } from "@wcdn/client";
import { useSession } from "@/api/session";
import { useReview } from "@/pages/uploads/review";
import type { SiteFolder } from "./folder";

/** Time without typing after which the name of a new site is reviewed. */
const TYPING_DELAY_MS = 250;

interface PlannedDeploy {
  folder: SiteFolder;
  site: string;
  isNewSite: boolean;
  preview: boolean;
  /** Undefined until the user chooses. The option is then on if it keeps the live fallback. */
  spa: boolean | undefined;
  /** Changes with each attempt to deploy, because a failed one may have met new risks. */
  attempt: number;
}

export function useDeployReview(planned: PlannedDeploy, enabled: boolean) {
  const { folder, site, isNewSite, preview, spa, attempt } = planned;
  return useReview({
    destination: site,
    inputs: [isNewSite, preview, spa, attempt],
    enabled: enabled && site !== "",
    request: async (isIncluded, signal) => {
      if (isNewSite) await new Promise((resolve) => setTimeout(resolve, TYPING_DELAY_MS));
      const files = folder.files.filter(({ path }) => isIncluded(path));
      const review = async (spa: boolean) => {
        const { client } = useSession.getState();
        return { ...(await client.reviewDeploy(site, files, { preview, spa, signal })), spa };
      };
      const chosen = await review(spa ?? false);
      if (spa !== undefined || !dropsFallback(chosen)) return chosen;
      const withFallback = await review(true);
      return dropsFallback(withFallback) ? chosen : withFallback;
    },
  });
}

function dropsFallback({ review }: ReviewedDeploy): boolean {
  return review.risks.some(({ kind }) => kind === "dropped-fallback");
}
