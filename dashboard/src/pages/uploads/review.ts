/** The control plane's review of an upload or a deploy, and the user's decision on each risk. */

import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { CONFIG_FILES, type ReviewedUpload, type Risk } from "@wcdn/client";
import { useId, useState } from "react";

/** The risks that one value of `allow` or `accept` accepts. */
export interface RiskGroup {
  /** Changes with the destination and the risks, so that an acceptance covers only what the user has read. */
  id: string;
  field: string;
  value: string;
  messages: string[];
  isAccepted: boolean;
  /** Whether skipping the files at `value` removes the cause. */
  canSkip: boolean;
}

export interface ReviewState<Result extends ReviewedUpload = ReviewedUpload> {
  query: UseQueryResult<Result>;
  groups: RiskGroup[];
  setAccepted: (group: RiskGroup, isAccepted: boolean) => void;
  /** The files and folders that the user chose to skip. */
  excluded: readonly string[];
  setExcluded: (paths: readonly string[]) => void;
  /** Returns whether the user has not skipped a file. */
  isIncluded: (path: string) => boolean;
  /** Returns whether neither the user nor the review skips a file. */
  isKept: (path: string) => boolean;
  /** The request fields for the accepted risks. */
  acceptance: { allow: string[]; accept: string[] };
  /** Whether the review has finished, and every risk is accepted. */
  isCleared: boolean;
}

interface Options<Result> {
  /** The vault or the site. */
  destination: string;
  /** Other values that the result depends on. */
  inputs?: readonly unknown[];
  /** Reviews the files for which `isIncluded` returns true, without accepting any risk. */
  request: (isIncluded: (path: string) => boolean, signal: AbortSignal) => Promise<Result>;
  enabled?: boolean;
}

/** Requests a review for the calling dialog, and again whenever its inputs change. */
export function useReview<Result extends ReviewedUpload>(
  options: Options<Result>,
): ReviewState<Result> {
  const { destination, inputs = [], request, enabled = true } = options;
  const [acceptedIds, setAcceptedIds] = useState<readonly string[]>([]);
  const [excluded, setExcluded] = useState<readonly string[]>([]);
  const isIncluded = withoutPaths(excluded);
  const query = useQuery({
    queryKey: ["review", useId(), destination, excluded, ...inputs],
    queryFn: ({ signal }) => request(isIncluded, signal),
    enabled,
    gcTime: 0,
    retry: false,
    networkMode: "always",
  });
  const { risks = [], skipped = [] } = query.data?.review ?? {};
  const groups = groupRisks(risks, destination, new Set(acceptedIds));
  const accepted = (field: string) =>
    groups.filter((it) => it.isAccepted && it.field === field).map(({ value }) => value);
  return {
    query,
    groups,
    setAccepted: ({ id }, isAccepted) =>
      setAcceptedIds((ids) => (isAccepted ? [...ids, id] : ids.filter((other) => other !== id))),
    excluded,
    setExcluded,
    isIncluded,
    isKept: withoutPaths([...excluded, ...skipped]),
    acceptance: { allow: accepted("allow"), accept: accepted("accept") },
    isCleared: query.isSuccess && groups.every(({ isAccepted }) => isAccepted),
  };
}

function groupRisks(risks: Risk[], destination: string, acceptedIds: Set<string>): RiskGroup[] {
  const byRemedy = new Map<string, [Risk, ...Risk[]]>();
  for (const risk of risks) {
    const remedy = `${risk.field} ${risk.value}`;
    const group = byRemedy.get(remedy);
    if (group) group.push(risk);
    else byRemedy.set(remedy, [risk]);
  }
  return [...byRemedy.values()].map((group) => {
    const [{ field, value }] = group;
    const id = JSON.stringify([destination, group]);
    const messages = [...new Set(group.map(({ message }) => message))];
    const canSkip = group.every(isAboutContent);
    return { id, field, value, messages, isAccepted: acceptedIds.has(id), canSkip };
  });
}

/** Skipping a rule file would drop its access rules, and skipping the marker of source code would only hide the risk. */
function isAboutContent({ kind, value }: Risk): boolean {
  const name = value.slice(value.lastIndexOf("/") + 1);
  const isRuleFile = ["_redirects", "_headers", ...CONFIG_FILES].includes(name);
  return ["sensitive-file", "private-file"].includes(kind) && !isRuleFile;
}

/** Returns a filter that rejects these files and folders. The control plane reports paths in NFC. */
function withoutPaths(paths: readonly string[]): (path: string) => boolean {
  const rejected = new Set(paths.map((path) => path.replace(/\/$/, "")));
  return (path) => {
    if (rejected.size === 0) return true;
    const segments = path.normalize().split("/");
    return !segments.some((_, index) => rejected.has(segments.slice(0, index + 1).join("/")));
  };
}
