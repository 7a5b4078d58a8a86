/** Gallery of the shared UI components in each of their states. */

import { ApiError } from "@wcdn/client";
import { Ellipsis, Plus, Webhook } from "lucide-react";
import { type ReactNode, useState } from "react";
import { byteQuantity, microsQuantity, percentQuantity, rateQuantity } from "@/format/numbers";
import { Badge, Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { Chart } from "@/ui/chart";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableCommand, CopyableId } from "@/ui/copy";
import { type Column, DataTable } from "@/ui/data-table";
import { DescriptionList, Meter } from "@/ui/description-list";
import { Checkbox, Field, Input, SearchField, Select } from "@/ui/field";
import { Menu, MenuItem } from "@/ui/menu";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { StatTile, StatTileRow } from "@/ui/stat";
import { EmptyState, LoadErrorNotice, SkeletonRows } from "@/ui/state-view";
import { toast } from "@/ui/toast";
import { FormattedByteSize, FormattedTimestamp, QuantityValue } from "@/ui/value";
import { MINUTE_MS, NOW, seededNoise } from "./scenario";

const SAMPLE_BLOB_ID = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";
const CHART_TIMESTAMPS = Array.from({ length: 60 }, (_, index) => NOW - (60 - index) * MINUTE_MS);
const P95_LATENCIES = CHART_TIMESTAMPS.map((_, index) =>
  index > 35 && index < 41 ? null : 25_000 + 4_000 * seededNoise(index / 6),
);
const P50_LATENCIES = CHART_TIMESTAMPS.map((_, index) => 2_900 + 200 * seededNoise(index / 3));
const LATENCY_SERIES = [
  { name: "p95", values: P95_LATENCIES },
  { name: "p50", values: P50_LATENCIES, kind: "other" as const },
];
const CHART_MARKS = [{ at: NOW - 12 * MINUTE_MS, name: "edge unreachable" }];

interface SampleTableRow {
  id: string;
  size: number;
  requests: number;
}
const SAMPLE_ROWS: SampleTableRow[] = Array.from({ length: 100_000 }, (_, index) => ({
  id: `file-${index}.webm`,
  size: Math.round(1e8 * (1 + seededNoise(index))),
  requests: Math.round(500 * (1 + seededNoise(index, 3))),
}));
const COLUMNS: Column<SampleTableRow>[] = [
  { id: "name", header: "File", sortKey: ({ id }) => id, cell: ({ id }) => id },
  {
    id: "size",
    header: "Size",
    isNumeric: true,
    hidePriority: 2,
    sortKey: ({ size }) => size,
    cell: ({ size }) => <FormattedByteSize value={size} />,
  },
  {
    id: "requests",
    header: "Requests",
    isNumeric: true,
    sortKey: (row) => row.requests,
    cell: (row) => <QuantityValue value={rateQuantity(row.requests)} />,
  },
];

export default function ComponentGallery() {
  const [measure, setMeasure] = useState("hits");
  return (
    <>
      <PageHeader
        name="Components"
        tone="warn"
        summary="Shared UI components in each of their states"
        detail="Reuse these components before you add a new one."
        actions={<Button kind="primary">Primary action</Button>}
      />
      <Notice tone="warn" action={<Button>Retry now</Button>}>
        <b>A notice.</b> Notices apply to the whole page.
      </Notice>
      <StatTileRow label="Key metrics">
        <StatTile
          name="Hit rate"
          value={percentQuantity(0.948)}
          change="−0.9 pt"
          baseline="from 95.7 %"
          warn
          points={P95_LATENCIES}
        />
        <StatTile
          name="Requests"
          value={rateQuantity(18_400)}
          change="+7 %"
          baseline="from 17.2 k/s"
          points={P50_LATENCIES}
          past={P50_LATENCIES.map((item) => item - 90)}
        />
        <StatTile name="TTFB (p95)" value={microsQuantity(31_000)} />
        <StatTile name="Loading" value={undefined} />
      </StatTileRow>
      <div className="grid grid-cols-[minmax(0,1fr)] gap-4 lg:grid-cols-2">
        <Panel title="Chart" note="missing data is shown as a gap">
          <Chart
            label="TTFB"
            times={CHART_TIMESTAMPS}
            series={LATENCY_SERIES}
            format={microsQuantity}
            marks={CHART_MARKS}
          />
        </Panel>
        <Panel title="Badges, values and buttons" aside={<ToastMenu />}>
          <PanelBody className="grid gap-3">
            <ExampleRowLayout>
              <Badge>served</Badge> <Badge tone="warn">unreachable</Badge>{" "}
              <Badge tone="bad">failed</Badge>
              <Tag>pinned</Tag>
            </ExampleRowLayout>
            <ExampleRowLayout>
              <CopyableId value={SAMPLE_BLOB_ID} /> <FormattedByteSize value={48_200_000} />{" "}
              <FormattedTimestamp at={new Date(NOW)} />{" "}
              <FormattedTimestamp at={new Date(NOW - 9e6)} relative />
            </ExampleRowLayout>
            <CopyableCommand>{`wcdn purge ${SAMPLE_BLOB_ID} --wait`}</CopyableCommand>
            <ExampleRowLayout>
              <Button>Plain</Button> <Button kind="primary">Main</Button>{" "}
              <Button kind="ghost">Bare</Button>
              <Button kind="danger">Risk</Button> <Button kind="dangerSolid">Harm</Button>{" "}
              <Button disabled>Disabled</Button>
            </ExampleRowLayout>
            <SegmentedControl
              label="Metric"
              value={measure}
              onChange={setMeasure}
              options={[
                ["hits", "Hit rate"],
                ["errors", "Errors"],
              ]}
            />
            <DescriptionList
              items={[
                ["Size", <FormattedByteSize key="size" value={1e9} />],
                ["Region", "eu-west"],
              ]}
            />
            <Meter label="Cache" value={61} max={100} />
            <ConfirmExamples />
          </PanelBody>
          <PanelFoot>The footer explains the panel.</PanelFoot>
        </Panel>
        <Panel title="Fields">
          <PanelBody className="grid gap-3">
            <SearchField aria-label="Search" placeholder="Search, or press /" />
            <Field label="Name" hint="Unique among all keys.">
              {(control) => <Input {...control} />}
            </Field>
            <Field label="Network" problem="10.0.0.0/40 is not a valid CIDR range">
              {(control) => <Input {...control} defaultValue="10.0.0.0/40" />}
            </Field>
            <ExampleRowLayout>
              <Select aria-label="Kind">
                <option>slack</option>
                <option>email</option>
              </Select>
              <Checkbox aria-label="Confirm" />
            </ExampleRowLayout>
          </PanelBody>
        </Panel>
        <Panel title="Loading">
          <SkeletonRows />
        </Panel>
        <Panel>
          <EmptyState
            icon={Webhook}
            title="No webhooks yet"
            command="wcdn webhooks create"
            actions={
              <Button kind="primary">
                <Plus /> Create webhook
              </Button>
            }
          >
            Webhooks notify your systems when an upload is available or a purge completes.
          </EmptyState>
        </Panel>
        <Panel>
          <LoadErrorNotice
            resourceName="the audit log"
            retry={() => {}}
            error={
              new ApiError(
                "OVERDUE",
                504,
                "the database did not respond within 5 s",
                "tfgzfh0k3m5p7r9tvx2ah4d1",
                [],
                undefined,
              )
            }
          />
        </Panel>
      </div>
      <Panel title="100,000 rows" note="j and k move, x selects, Enter opens">
        <DataTable
          label="Files"
          items={SAMPLE_ROWS}
          columns={COLUMNS}
          getId={({ id }) => id}
          needsAttention={({ id }) => id === "file-77.webm"}
          open={({ id }) => toast.success(`${id} opened`)}
          bulkActions={(items, clear) => (
            <Button kind="ghost" onClick={clear}>
              Clear {items.length}
            </Button>
          )}
        />
      </Panel>
    </>
  );
}

function ExampleRowLayout({ children }: { children: ReactNode }) {
  return <div className="flex flex-wrap items-center gap-3">{children}</div>;
}

function ToastMenu() {
  return (
    <Menu
      trigger={
        <Button size="icon" aria-label="More">
          <Ellipsis />
        </Button>
      }
    >
      <MenuItem onSelect={() => toast.success("Link copied", { label: "Undo", run: () => {} })}>
        Show success toast
      </MenuItem>
      <MenuItem
        onSelect={() =>
          toast.error("Could not pin hero.avif", new Error("us-west has reached its memory limit"))
        }
      >
        Show error toast
      </MenuItem>
    </Menu>
  );
}

function ConfirmExamples() {
  const [open, setOpen] = useState<"one" | "some" | "all">();
  const close = () => setOpen(undefined);
  return (
    <ExampleRowLayout>
      <Button onClick={() => setOpen("one")}>Eject</Button>
      <Button kind="danger" onClick={() => setOpen("some")}>
        Purge 3 files
      </Button>
      <Button kind="danger" onClick={() => setOpen("all")}>
        Purge everything
      </Button>
      <ConfirmDialog
        isOpen={open === "one"}
        close={close}
        title="Eject sierra?"
        confirmLabel="Eject"
        onConfirm={close}
      >
        This origin handles 6 % of fetches, which will move to the other 7 origins.
      </ConfirmDialog>
      <ConfirmDialog
        isOpen={open === "some"}
        close={close}
        title="Purge 3 files?"
        confirmLabel="Purge 3 files"
        onConfirm={close}
        isDestructive
        impact={[
          ["Copies", "31"],
          ["Bytes", <FormattedByteSize key="b" value={1.02e9} />],
          ["Edges", "14"],
        ]}
        command="wcdn purge --from-file - --wait"
      >
        One file is pinned and will be fetched again. A purge does not clear browser caches.
      </ConfirmDialog>
      <ConfirmDialog
        isOpen={open === "all"}
        close={close}
        title="Purge everything?"
        confirmLabel="Purge everything"
        onConfirm={close}
        isDestructive
        confirmationPhrase="purge production"
        impact={[
          ["Bytes", <QuantityValue key="b" value={byteQuantity(6.71e12)} />],
          ["Edges", "14"],
        ]}
      >
        This empties the cache in every region.
      </ConfirmDialog>
    </ExampleRowLayout>
  );
}
