/** The Pins page: pinned blobs, and whether every region has them cached. */

import { getRouteApi, useNavigate } from "@tanstack/react-router";
import type { Pin } from "@wcdn/client";
import { Pin as Icon, Plus } from "lucide-react";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnCommandWithIds } from "@/format/shell";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { PageHeader } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { useBulkPinChange } from "./bulk";
import { COLUMNS } from "./columns";
import { PinDetails } from "./details";
import { PinDialog } from "./form";
import { needsAttention, pinsStatus } from "./status";
import { words } from "./words";

const route = getRouteApi("/pins");

const PIN_STATES = ["requested", "filling", "held", "degraded", "over_budget"] as const;
type PinStateName = (typeof PIN_STATES)[number];

export function PinsPage() {
  const { id } = route.useSearch();
  const navigate = useNavigate();
  const [state, setState] = useState<PinStateName>();
  const [isPinning, setPinning] = useState(false);
  const [pendingRemoval, setPendingRemoval] = useState<{ pins: Pin[]; clear: () => void }>();
  const canPin = useCanCall("pin");
  const canUnpin = useCanCall("unpin");
  const all = useApiList("listPins", { limit: 1_000 }, { pollSeconds: 15 });
  const filtered = useApiList(
    "listPins",
    { limit: 1_000, state },
    { pollSeconds: 15, enabled: !!state },
  );
  const visible = state ? filtered : all;
  const unpin = useBulkPinChange("unpin", { done: words.unpinned, failed: words.bulkUnpinFailed });
  const open = (pin?: Pin) =>
    void navigate({ to: "/pins", search: (all) => ({ ...all, id: pin?.id }) });
  const list = (
    <Panel
      title={words.title}
      aside={
        <Select
          aria-label={words.statusFilter}
          value={state ?? ""}
          onChange={(event) => setState(PIN_STATES.find((value) => value === event.target.value))}
          className="h-control py-0"
        >
          <option value="">{words.all}</option>
          {PIN_STATES.map((value) => (
            <option key={value} value={value}>
              {words.states[value]}
            </option>
          ))}
        </Select>
      }
    >
      <QueryStateView
        query={{ ...visible, data: visible.items }}
        resourceName={words.pinsNoun}
        empty={(pins) => pins.length === 0 && <NoPins isFiltered={state !== undefined} />}
      >
        {(pins) => (
          <DataTable
            label={shellWords.pages.pins}
            items={pins}
            columns={COLUMNS}
            getId={(pin) => pin.id}
            needsAttention={needsAttention}
            open={open}
            openId={id}
            pagination={visible}
            {...(canUnpin && {
              bulkActions: (pins: Pin[], clear: () => void) => (
                <Button onClick={() => setPendingRemoval({ pins, clear })}>{words.unpin}</Button>
              ),
            })}
          />
        )}
      </QueryStateView>
    </Panel>
  );
  return (
    <>
      <PageHeader
        name={shellWords.pages.pins}
        {...pinsStatus(all.items, all.hasNextPage)}
        actions={
          canPin && (
            <Button kind="primary" onClick={() => setPinning(true)}>
              <Plus /> {words.new}
            </Button>
          )
        }
      />
      {id ? (
        <TwoColumnLayout aside={<PinDetails key={id} id={id} close={() => open()} />}>
          {list}
        </TwoColumnLayout>
      ) : (
        list
      )}
      {canPin && <PinDialog isOpen={isPinning} close={() => setPinning(false)} />}
      {pendingRemoval && (
        <ConfirmDialog
          isOpen
          close={() => setPendingRemoval(undefined)}
          title={words.unpinTitle(pendingRemoval.pins.length)}
          confirmLabel={words.unpinMany(pendingRemoval.pins.length)}
          isRunning={unpin.isRunning}
          command={wcdnCommandWithIds(
            "cache pins delete",
            pendingRemoval.pins.map(({ id }) => id),
            { wait: true },
          )}
          onConfirm={() =>
            void unpin.run(pendingRemoval.pins.map(({ id }) => ({ id }))).then(() => {
              pendingRemoval.clear();
              setPendingRemoval(undefined);
            })
          }
        >
          {words.unpinDetail}
        </ConfirmDialog>
      )}
    </>
  );
}

function NoPins({ isFiltered }: { isFiltered: boolean }) {
  if (isFiltered) return <EmptyState icon={Icon} title={words.noMatches} />;
  return (
    <EmptyState
      icon={Icon}
      title={words.none}
      command={'wcdn cache pins create ID --note "front page" --wait'}
    >
      {words.noneDetail}
    </EmptyState>
  );
}
