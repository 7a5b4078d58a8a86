/** Filter form of the audit log. All filters must match, and each is written to the URL when set. */

import { X } from "lucide-react";
import { useId } from "react";
import { Button } from "@/ui/button";
import { Input, Select } from "@/ui/field";
import { UntrustedText } from "@/ui/untrusted-text";
import { type Field, type Filter, isFiltered } from "./filter";
import { words } from "./words";

interface Props {
  value: Filter;
  change: (part: Filter) => void;
}

const { filter } = words;

const EMPTY_FILTER: Filter = {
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
      <TextFilter {...shared} field="key" label={filter.key} hint={filter.keyHint} isFirst />
      <TextFilter
        {...shared}
        field="action"
        label={filter.action}
        hint={filter.actionHint}
        help={filter.actionHelp}
      />
      <TextFilter {...shared} field="target" label={filter.target} hint={filter.targetHint} />
      <SelectFilter {...shared} field="class" label={filter.class} of={filter.classes} />
      <SelectFilter {...shared} field="outcome" label={filter.outcome} of={filter.outcomes} />
      <TextFilter {...shared} field="from" label={filter.from} isDay />
      <TextFilter {...shared} field="until" label={filter.until} isDay />
      {value.requestId && (
        <Button onClick={() => change({ requestId: undefined })} className="max-w-full">
          {filter.request}{" "}
          <UntrustedText fit="lines" of={value.requestId} className="line-clamp-1 font-mono" />
          <X />
        </Button>
      )}
      {isFiltered(value) && (
        <Button kind="bare" onClick={() => change(EMPTY_FILTER)}>
          {filter.clear}
        </Button>
      )}
    </form>
  );
}

interface FilterFieldProps extends Props {
  field: Field;
  label: string;
}

interface TextFilterProps extends FilterFieldProps {
  hint?: string;
  /** A tooltip that is longer than the placeholder. */
  help?: string;
  isDay?: boolean;
  /** Whether the `/` shortcut focuses this field. */
  isFirst?: boolean;
}

/** Text filter that applies on Enter or blur, to avoid a request per keystroke. */
function TextFilter({ value, change, field, label, hint, help, isDay, isFirst }: TextFilterProps) {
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
        // Remount when the URL changes in another way, such as with the Back button.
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

function SelectFilter({
  value,
  change,
  field,
  label,
  of,
}: FilterFieldProps & { of: Record<string, string> }) {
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
