/** Action that preloads a blob in the regions that have not cached it. */

import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { Button } from "@/ui/button";
import { summarizeCache } from "../cache-summary";
import { words } from "../words";
import { type ActionProps, ActionRow } from "./row";

export function PreloadAction({ explanation }: ActionProps) {
  const { id } = explanation;
  const { uncachedRegions } = summarizeCache(explanation);
  const preload = useApiMutation("preload", {
    invalidates: ["explain"],
    errorMessage: words.preloadError,
  });
  const job = preload.data?.id;
  return (
    <ActionRow
      title={words.preload}
      command={`wcdn cache preload ${id} --wait`}
      button={
        <Button
          disabled={uncachedRegions.length === 0 || preload.isPending}
          onClick={() => preload.mutate({ body: { ids: [id], regions: uncachedRegions } })}
        >
          {words.preload}
        </Button>
      }
    >
      {uncachedRegions.length === 0
        ? words.preloadAll
        : words.preloadSome(uncachedRegions.join(", "))}
      {job && <PreloadProgress job={job} />}
    </ActionRow>
  );
}

export function PreloadProgress({ job }: { job: string }) {
  const [isSettled, setSettled] = useState(false);
  const { data } = useApiQuery("getPreload", { id: job }, isSettled ? {} : { pollSeconds: 1 });
  if (data?.settled && !isSettled) setSettled(true);
  if (!data) return null;
  const done = data.regions.filter((region) => region.done >= region.wanted).length;
  return (
    <p role="status" className="text-foreground">
      {words.preloading(done, data.regions.length)}{" "}
      {data.failures.map(({ region, reason }) => words.preloadFailed(region, reason)).join(" ")}
    </p>
  );
}
