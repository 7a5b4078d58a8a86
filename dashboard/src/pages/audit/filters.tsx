/** Conditions that all must hold. Each is in the address as soon as it is set. */

import { X } from "lucide-react";
import { useId } from "react";
import { Button } from "@/ui/button";
import { Input, Select } from "@/ui/field";
import { Foreign } from "@/ui/foreign";
import { type Field, type Filter, isFiltered } from "./filter";
import { words } from "./words";

interface Props {
  value: Filter;
  change: (part: Filter) => void;
}

const { filter } = words;

const NOTHING: Filter = {
  requestId: undefined,
  key: undefined,
  target: undefined,
  action: undefined,
  class: undefined,
  outcome: undefined,
  from: undefined,
  until: undefined,
};

export function Filters({ value, change }: Props) {
  const shared = { value, change };
  return (
    <form
      aria-label={filter.title}
      onSubmit={(event) => event.preventDefault()}
      className="flex flex-wrap items-end gap-x-3 gap-y-2 border-b px-4 py-3 max-sm:px-3"
    >
      <Typed {...shared} field="key" label={filter.key} hint={filter.keyHint} isFirst />
      <Typed
        {...shared}
        field="action"
        label={filter.action}
        hint={filter.actionHint}
        help={filter.actionHelp}
      />
      <Typed {...shared} field="target" label={filter.target} hint={filter.targetHint} />
      <Chosen {...shared} field="class" label={filter.class} of={filter.classes} />
      <Chosen {...shared} field="outcome" label={filter.outcome} of={filter.outcomes} />
      <Typed {...shared} field="from" label={filter.from} isDay />
      <Typed {...shared} field="until" label={filter.until} isDay />
      {value.requestId && (
        <Button onClick={() => change({ requestId: undefined })} className="max-w-full">
          {filter.request}{" "}
          <Foreign fit="lines" of={value.requestId} className="line-clamp-1 font-mono" />
          <X />
        </Button>
      )}
      {isFiltered(value) && (
        <Button kind="bare" onClick={() => change(NOTHING)}>
          {filter.clear}
        </Button>
      )}
    </form>
  );
}

interface OneProps extends Props {
  field: Field;
  label: string;
}

interface TypedProps extends OneProps {
  hint?: string;
  /** A tooltip that is longer than the placeholder. */
  help?: string;
  isDay?: boolean;
  /** Where `/` leads. */
  isFirst?: boolean;
}

/** Counts once Enter is pressed or it is left: no call for each letter. */
function Typed({ value, change, field, label, hint, help, isDay, isFirst }: TypedProps) {
  const id = useId();
  const current = value[field] ?? "";
  const take = (text: string) => {
    if (text.trim() !== current) change({ [field]: text.trim() || undefined });
  };
  return (
    <div className="grid min-w-0 gap-0.5 max-sm:flex-[1_1_40%]">
      <label htmlFor={id} className="text-xs text-muted-foreground">
        {label}
      </label>
      <Input
        // An address that changes otherwise, such as by the way back, is shown as well.
        key={current}
        id={id}
        type={isDay ? "date" : "text"}
        defaultValue={current}
        title={help ?? hint}
        placeholder={hint}
        data-search={isFirst ? "" : undefined}
        className={isDay ? "" : "sm:w-36"}
        onBlur={(event) => take(event.target.value)}
        onKeyDown={(event) => {
          if (event.key === "Enter") take(event.currentTarget.value);
        }}
        autoComplete="off"
        spellCheck={false}
      />
    </div>
  );
}

function Chosen({ value, change, field, label, of }: OneProps & { of: Record<string, string> }) {
  const id = useId();
  return (
    <div className="grid min-w-0 gap-0.5 max-sm:flex-[1_1_40%]">
      <label htmlFor={id} className="text-xs text-muted-foreground">
        {label}
      </label>
      <Select
        id={id}
        value={value[field] ?? ""}
        className="max-sm:w-full"
        onChange={(event) => change({ [field]: event.target.value || undefined })}
      >
        {Object.entries(of).map(([choice, name]) => (
          <option key={choice} value={choice}>
            {name}
          </option>
        ))}
      </Select>
    </div>
  );
}
