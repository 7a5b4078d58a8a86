/** Panel of the most requested files in the selected time range. */

import { Link } from "@tanstack/react-router";
import type { Top as Item } from "@wcdn/client";
import { memo, useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { TIME_RANGES_MS, useViewFilter } from "@/api/view";
import { countQuantity } from "@/format/numbers";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, QuantityValue } from "@/ui/value";
import { TopFileVersionLabel, topItemLabel } from "./top-version";
import { words } from "./words";

const MINUTE_MS = 60_000;

export default memo(function TopFiles() {
  const { range, region } = useViewFilter();
  // Round down to the minute, so that the query stays the same and its response is reused.
  const from = new Date(
    Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS - TIME_RANGES_MS[range],
  ).toISOString();
  const top = useApiQuery("listTop", { kind: "content", limit: 8, from, region });
  const columns = useMemo(
    (): Column<Item>[] => [
      {
        id: "file",
        header: words.file,
        cell: (item) => (
          <span className="flex items-baseline">
            <Link
              to="/analytics"
              search={{ content: item.name }}
              className="link break-all"
              title={item.name}
            >
              <UntrustedText text={topItemLabel(item)} />
            </Link>
            <TopFileVersionLabel item={item} items={top.data?.items} />
          </span>
        ),
      },
      {
        id: "requests",
        header: words.requests,
        isNumeric: true,
        cell: (item) => <QuantityValue value={countQuantity(item.requests)} />,
      },
      {
        id: "bytes",
        header: words.transferred,
        isNumeric: true,
        hidePriority: 2,
        cell: (item) => <FormattedByteSize value={item.bytes} />,
      },
    ],
    [top.data],
  );
  return (
    <Panel
      title={words.top}
      aside={
        <Link to="/analytics" className="link">
          {words.analytics}
        </Link>
      }
    >
      <QueryStateView
        query={top}
        resourceName={words.topNoun}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noTop}</PanelBody>
          )
        }
      >
        {({ items }) => (
          <Table label={words.top} items={items} columns={columns} getId={({ name }) => name} />
        )}
      </QueryStateView>
    </Panel>
  );
});
