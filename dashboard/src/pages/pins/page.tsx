/** The Pins page: pinned blobs, and whether every region has them cached. */

import { getRouteApi, useNavigate } from "@tanstack/react-router";
import type { Pin } from "@wcdn/client";
import { Plus, Pin as Shape } from "lucide-react";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnWithIds } from "@/format/shell";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { useBulkPinChange } from "./bulk";
import { COLUMNS } from "./columns";
import { PinDetails } from "./details";
import { PinDialog } from "./form";
import { needsAttention, pinsStatus } from "./status";
import { words } from "./words";

const route = getRouteApi("/pins");

const STATES = ["requested", "filling", "held", "degraded", "over_budget"] as const;
type State = (typeof STATES)[number];

export function Pins() {
  const { id } = route.useSearch();
  const navigate = useNavigate();
  const [state, setState] = useState<State>();
  const [isPinning, setPinning] = useState(false);
  const [leaving, setLeaving] = useState<{ pins: Pin[]; clear: () => void }>();
  const mayPin = useCanCall("pin");
  const mayUnpin = useCanCall("unpin");
  const all = useApiList("listPins", { limit: 1_000 }, { every: 15 });
  const some = useApiList("listPins", { limit: 1_000, state }, { every: 15, enabled: !!state });
  const shown = state ? some : all;
  const unpin = useBulkPinChange("unpin", { done: words.unpinned, failed: words.failedOff });
  const open = (pin?: Pin) =>
    void navigate({ to: "/pins", search: (all) => ({ ...all, id: pin?.id }) });
  const list = (
    <Panel
      title={words.title}
      aside={
        <Select
          aria-label={words.which}
          value={state ?? ""}
          onChange={(event) => setState(STATES.find((it) => it === event.target.value))}
          className="h-control py-0"
        >
          <option value="">{words.all}</option>
          {STATES.map((it) => (
            <option key={it} value={it}>
              {words.states[it]}
            </option>
          ))}
        </Select>
      }
    >
      <StateView
        query={{ ...shown, data: shown.items }}
        what={words.thePins}
        empty={(pins) => pins.length === 0 && <NoPins isFiltered={state !== undefined} />}
      >
        {(pins) => (
          <DataTable
            label={frame.pages.pins}
            items={pins}
            columns={COLUMNS}
            idOf={(pin) => pin.id}
            isUrgent={needsAttention}
            open={open}
            openId={id}
            more={shown}
            {...(mayUnpin && {
              bulk: (pins: Pin[], clear: () => void) => (
                <Button kind="bare" onClick={() => setLeaving({ pins, clear })}>
                  {words.unpin}…
                </Button>
              ),
            })}
          />
        )}
      </StateView>
    </Panel>
  );
  return (
    <>
      <PageHeader
        name={frame.pages.pins}
        {...pinsStatus(all.items, all.hasNextPage)}
        actions={
          mayPin && (
            <Button kind="main" onClick={() => setPinning(true)}>
              <Plus /> {words.new}
            </Button>
          )
        }
      />
      {id ? (
        <Columns aside={<PinDetails key={id} id={id} close={() => open()} />}>{list}</Columns>
      ) : (
        list
      )}
      {mayPin && <PinDialog isOpen={isPinning} close={() => setPinning(false)} />}
      {leaving && (
        <ConfirmDialog
          isOpen
          close={() => setLeaving(undefined)}
          title={words.unpinSure(leaving.pins.length)}
          action={words.unpinMany(leaving.pins.length)}
          isRunning={unpin.isRunning}
          line={wcdnWithIds(
            "unpin",
            leaving.pins.map(({ id }) => id),
            { wait: true },
          )}
          run={() =>
            void unpin.run(leaving.pins.map(({ id }) => ({ id }))).then(() => {
              leaving.clear();
              setLeaving(undefined);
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
  if (isFiltered) return <EmptyState icon={Shape} title={words.noneSo} />;
  return (
    <EmptyState icon={Shape} title={words.none} line={'wcdn pin ID --note "front page" --wait'}>
      {words.noneDetail}
    </EmptyState>
  );
}
