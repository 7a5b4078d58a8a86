/** What viewers ask for most in the time that is looked at. */

import { Link } from "@tanstack/react-router";
import type { Top as Item } from "@wcdn/client";
import { memo, useMemo } from "react";
import { useCall } from "@/api/calls";
import { RANGES, useView } from "@/api/view";
import { count } from "@/format/numbers";
import { Bytes, Value } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelBody } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { TopVersion } from "./top-version";
import { words } from "./words";

const MINUTE = 60_000;

export const Top = memo(function Top() {
  const { range, region } = useView();
  // The same question for a minute, so that it is one answer.
  const from = new Date(Math.floor(Date.now() / MINUTE) * MINUTE - RANGES[range]).toISOString();
  const top = useCall("listTop", { kind: "content", limit: 8, from, region });
  const columns = useMemo(
    (): Column<Item>[] => [
      {
        id: "file",
        head: words.file,
        cell: (item) => (
          <span className="flex items-baseline">
            <Link
              to="/explorer"
              search={{ id: item.name }}
              className="link break-all"
              title={item.name}
            >
              <Foreign of={item.file ?? item.name} />
            </Link>
            <TopVersion item={item} items={top.data?.items} />
          </span>
        ),
      },
      {
        id: "requests",
        head: words.requests,
        isFigure: true,
        cell: (item) => <Value of={count(item.requests)} />,
      },
      {
        id: "bytes",
        head: words.transferred,
        isFigure: true,
        rank: 2,
        cell: (item) => <Bytes of={item.bytes} />,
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
      <StateView
        query={top}
        what={words.theTop}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noTop}</PanelBody>
          )
        }
      >
        {({ items }) => (
          <Table label={words.top} items={items} columns={columns} idOf={({ name }) => name} />
        )}
      </StateView>
    </Panel>
  );
});
