/** The region and time range pickers, shown only on pages that use them. */

import { useLocation } from "@tanstack/react-router";
import { Clock, Globe } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { RANGES, type Range, useView } from "@/api/view";
import { isServing } from "@/format/nodes";
import { useZone, zoneName } from "@/format/times";
import { Picker } from "@/ui/picker";
import { words } from "./words";

/** Pages that filter by region. Files and Uploads use it to choose which region's URLs to copy. */
const REGION_PAGES = ["/", "/analytics", "/explorer", "/files", "/uploads", "/nodes"];
const RANGE_PAGES = ["/", "/analytics"];

export function Pickers() {
  const { pathname, search } = useLocation();
  const page = pathname.replace(/(.)\/$/, "$1");
  // The Nodes page has a chart only while a node is open.
  const hasRange = RANGE_PAGES.includes(page) || (page === "/nodes" && "node" in search);
  return (
    <div className="flex gap-2 empty:hidden max-sm:order-last max-sm:w-full max-sm:gap-1.5 max-sm:*:flex-1">
      {REGION_PAGES.includes(page) && <RegionPicker />}
      {hasRange && <RangePicker />}
    </div>
  );
}

function RegionPicker() {
  const { region = "", show } = useView();
  const seesNodes = useCanCall("listNodes");
  const { data } = useApiQuery("listNodes", {}, { every: 10, enabled: seesNodes });
  const nodes = data?.items ?? [];
  const names = [...new Set(nodes.map((node) => node.region))].sort();
  if (!seesNodes && !region) return null;
  const noted = (of: string) => {
    const there = nodes.filter((node) => of === "" || node.region === of);
    return words.nodesServing(there.filter(isServing).length, there.length);
  };
  const choices = [
    { value: "", name: words.allRegions, note: noted("") },
    ...names.map((name) => ({ value: name, name, note: noted(name) })),
  ];
  return (
    <Picker
      label={words.region}
      icon={Globe}
      value={region}
      of={choices}
      change={(next) => show({ region: next || undefined })}
    />
  );
}

function RangePicker() {
  const { range, show } = useView();
  useZone();
  const choices = (Object.keys(RANGES) as Range[]).map((value) => ({
    value,
    name: words.ranges[value],
  }));
  return (
    <Picker
      label={words.range}
      icon={Clock}
      value={range}
      of={choices}
      change={(next) => show({ range: next })}
      aside={zoneName()}
    />
  );
}
