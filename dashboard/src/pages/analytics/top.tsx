/** Top requests by content, name, vault, key, node, failing path, referrer, country or status. */

import { Link } from "@tanstack/react-router";
import type { Top as Item } from "@wcdn/client";
import { FileSearch } from "lucide-react";
import { type ReactNode, useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useListedVault } from "@/api/vault";
import { countQuantity, percentQuantity } from "@/format/numbers";
import { TopFileVersionLabel, topItemLabel } from "@/pages/overview/top-version";
import { buttonVariants } from "@/ui/button";
import { Panel, PanelBody } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { QueryStateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, QuantityValue } from "@/ui/value";
import { CsvButton } from "./csv";
import { isSampledDimension, type RankingDimension } from "./filter";
import { words } from "./words";

interface Props {
  kinds: readonly RankingDimension[];
  kind: RankingDimension;
  by: "requests" | "bytes";
  onSelect: (to: { top?: RankingDimension; by?: "requests" | "bytes" }) => void;
  /** Start time, and the region or vault filter. */
  filter: { from: string; region?: string | undefined; vault?: string | undefined };
  /** Total requests in the time range, for computing percentages. */
  requests: number | undefined;
}

export function TopItemsPanel({ kinds, kind, by, onSelect, filter, requests }: Props) {
  const sortBy = kind === "failure" ? "requests" : by;
  const params = { kind, by: sortBy, ...filter };
  const top = useApiQuery("listTop", { ...params, limit: 20 });
  const columns = useMemo(
    () => rankingColumns(kind, sortBy, requests, top.data?.items),
    [kind, sortBy, requests, top.data],
  );
  return (
    <Panel
      title={words.top}
      note={isSampledDimension(kind) && words.sampled}
      aside={
        <CsvButton
          operation="listTop"
          getParams={() => ({ ...params, limit: 1_000 })}
          name={`top-${kind}`}
        />
      }
    >
      <div className="flex flex-wrap items-center gap-2 border-b px-4 py-2 max-sm:px-3">
        <div className="max-w-full overflow-x-auto" hidden={kinds.length === 1}>
          <SegmentedControl
            label={words.kind}
            value={kind}
            onChange={(top) => onSelect({ top })}
            options={kinds.map((value) => [value, words.kinds[value]] as const)}
          />
        </div>
        {kind !== "failure" && (
          <div className={kinds.length > 1 ? "sm:ml-auto" : undefined}>
            <SegmentedControl
              label={words.sortBy}
              value={by}
              onChange={(by) => onSelect({ by })}
              options={[
                ["requests", words.byRequests],
                ["bytes", words.byBytes],
              ]}
            />
          </div>
        )}
      </div>
      <QueryStateView
        query={top}
        resourceName={words.topNoun}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">
              {kind === "failure" ? words.noFailures : words.noRequests}
            </PanelBody>
          )
        }
      >
        {({ items }) => (
          <Table label={words.top} items={items} columns={columns} getId={({ name }) => name} />
        )}
      </QueryStateView>
    </Panel>
  );
}

function rankingColumns(
  kind: RankingDimension,
  sortBy: Props["by"],
  requests: number | undefined,
  items: readonly Item[] | undefined,
): Column<Item>[] {
  const marked = (value: ReactNode) =>
    isSampledDimension(kind) ? <span className="whitespace-nowrap">~{value}</span> : value;
  const columns: Column<Item>[] = [
    {
      id: "name",
      header: words.headers[kind],
      cell: (item) => <TopItemName kind={kind} item={item} items={items} />,
    },
    {
      id: "requests",
      header: words.byRequests,
      isNumeric: true,
      cell: (item) => marked(<QuantityValue value={countQuantity(item.requests)} />),
    },
  ];
  if (kind === "failure") {
    return [
      { id: "status", header: words.headers.status, cell: (item) => item.status },
      ...columns,
    ];
  }
  if (requests) {
    columns.push({
      id: "share",
      header: words.share,
      isNumeric: true,
      hidePriority: 2,
      cell: (item) =>
        marked(<QuantityValue value={percentQuantity(Math.min(1, item.requests / requests))} />),
    });
  }
  columns.push({
    id: "bytes",
    header: words.dataTransfer,
    isNumeric: true,
    // A narrow screen keeps the column that the rows are sorted by.
    ...(sortBy === "bytes" ? {} : { hidePriority: 2 }),
    cell: (item) => marked(<FormattedByteSize value={item.bytes} />),
  });
  return columns;
}

/** Shows an item's name, linked to its own analytics if edges count that dimension. A file name links to the file. */
function TopItemName({
  kind,
  item,
  items,
}: {
  kind: RankingDimension;
  item: Item;
  items: readonly Item[] | undefined;
}) {
  const { name } = item;
  const canExplore = useCanCall("getBlob");
  const hostedSite = useListedVault(kind === "vault" ? name : undefined)?.hostedSite;
  const label = hostedSite ?? topItemLabel(item);
  if (kind === "country") return countryName(name) ?? (name || words.none);
  if (isSampledDimension(kind) || name === "") {
    return <UntrustedText text={name} placeholder={words.none} />;
  }
  if (kind === "failure") return <UntrustedText truncate="lines" text={label} />;
  // The Files page hides the files of sites.
  if (kind === "name" && item.site) return <UntrustedText truncate="lines" text={label} />;
  if (kind === "name") {
    const [vault = "", ...path] = name.split("/");
    return (
      <Link to="/files" search={{ vault, q: path.join("/") }} className="link break-all">
        <UntrustedText truncate="lines" text={label} />
      </Link>
    );
  }
  return (
    <span className="flex items-center gap-1">
      <Link
        to="/analytics"
        search={(search) => ({ ...search, [kind]: name })}
        className="link min-w-0 break-all"
        title={name}
      >
        <UntrustedText truncate="lines" text={label} />
      </Link>
      <TopFileVersionLabel item={item} items={items} />
      {kind === "content" && canExplore && (
        <Link
          to="/explorer"
          search={{ id: name }}
          aria-label={words.explore(label)}
          className={buttonVariants({ kind: "ghost", size: "icon", className: "min-h-6" })}
        >
          <FileSearch />
        </Link>
      )}
    </span>
  );
}

/** Formats "DE" as "Germany (DE)". Returns undefined if the code is not a country. */
export function countryName(code: string): string | undefined {
  if (!/^[A-Z]{2}$/.test(code)) return undefined;
  const name = new Intl.DisplayNames("en", { type: "region", fallback: "none" }).of(code);
  return name && `${name} (${code})`;
}
