/** The region and time range pickers, shown only on pages that use them. */

import { useLocation } from "@tanstack/react-router";
import { Clock, Globe } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useViewFilter } from "@/api/view";
import { isServing } from "@/format/nodes";
import { useTimeZone, zoneName } from "@/format/times";
import { Picker } from "@/ui/picker";
import { words } from "./words";

/** Pages that filter by region. Files and Uploads use it to choose which region's URLs to copy. */
const PAGES_WITH_REGION_PICKER = ["/", "/analytics", "/explorer", "/files", "/uploads", "/nodes"];
const PAGES_WITH_TIME_RANGE_PICKER = ["/", "/analytics"];

export function ViewFilterPickers() {
  const { pathname, search } = useLocation();
  const page = pathname.replace(/(.)\/$/, "$1");
  // The Edges and Sites pages have a chart only while an edge or a site's traffic is open.
  const hasRange =
    PAGES_WITH_TIME_RANGE_PICKER.includes(page) ||
    (page === "/nodes" && "node" in search) ||
    (page === "/sites" && "tab" in search && search.tab === "traffic");
  return (
    <div className="flex gap-2 empty:hidden max-sm:order-last max-sm:w-full max-sm:gap-1.5 max-sm:*:flex-1">
      {PAGES_WITH_REGION_PICKER.includes(page) && <RegionPicker />}
      {hasRange && <TimeRangePicker />}
    </div>
  );
}

function RegionPicker() {
  const { region = "", setView } = useViewFilter();
  const canReadNodes = useCanCall("listNodes");
  const { data } = useApiQuery("listNodes", {}, { pollSeconds: 10, enabled: canReadNodes });
  const nodes = data?.items ?? [];
  const names = [...new Set(nodes.map((node) => node.region))].sort();
  if (!canReadNodes && !region) return null;
  const servingNote = (regionName: string) => {
    const regionNodes = nodes.filter((node) => regionName === "" || node.region === regionName);
    return words.nodesServing(regionNodes.filter(isServing).length, regionNodes.length);
  };
  const choices = [
    { value: "", name: words.allRegions, note: servingNote("") },
    ...names.map((name) => ({ value: name, name, note: servingNote(name) })),
  ];
  return (
    <Picker
      label={words.region}
      icon={Globe}
      value={region}
      options={choices}
      onChange={(next) => setView({ region: next || undefined })}
    />
  );
}

function TimeRangePicker() {
  const { range, ranges, setView } = useViewFilter();
  useTimeZone();
  const choices = ranges.map((value) => ({
    value,
    name: words.ranges[value],
  }));
  return (
    <Picker
      label={words.range}
      icon={Clock}
      value={range}
      options={choices}
      onChange={(next) => setView({ range: next })}
      aside={zoneName()}
    />
  );
}
