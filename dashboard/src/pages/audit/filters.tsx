/** Filter form of the audit log. All filters must match, and each is written to the URL when set. */

import { X } from "lucide-react";
import { useId } from "react";
import { Button } from "@/ui/button";
import { Input, Select } from "@/ui/field";
import { UntrustedText } from "@/ui/untrusted-text";
import { type AuditFilter, type FilterField, isFiltered } from "./filter";
import { words } from "./words";

interface Props {
  value: AuditFilter;
  onChange: (part: AuditFilter) => void;
}

const { filter } = words;

const EMPTY_FILTER: AuditFilter = {
  requestId: undefined,
  key: undefined,
  target: undefined,
  action: undefined,
  class: undefined,
  outcome: undefined,
  from: undefined,
  until: undefined,
};

export function AuditFilterBar({ value, onChange }: Props) {
  const shared = { value, onChange };
  return (
    <form
      aria-label={filter.title}
      onSubmit={(event) => event.preventDefault()}
      className="flex flex-wrap items-end gap-x-3 gap-y-2 border-b px-4 py-3 max-sm:px-3"
    >
      <TextFilter {...shared} field="key" label={filter.key} hint={filter.keyHint} isSearchTarget />
      <TextFilter
        {...shared}
        field="action"
        label={filter.action}
        hint={filter.actionHint}
        help={filter.actionHelp}
      />
      <TextFilter {...shared} field="target" label={filter.target} hint={filter.targetHint} />
      <SelectFilter {...shared} field="class" label={filter.class} options={filter.classes} />
      <SelectFilter {...shared} field="outcome" label={filter.outcome} options={filter.outcomes} />
      <TextFilter {...shared} field="from" label={filter.from} isDate />
      <TextFilter {...shared} field="until" label={filter.until} isDate />
      {value.requestId && (
        <Button onClick={() => onChange({ requestId: undefined })} className="max-w-full">
          {filter.request}{" "}
          <UntrustedText
            truncate="lines"
            text={value.requestId}
            className="line-clamp-1 font-mono"
          />
          <X />
        </Button>
      )}
      {isFiltered(value) && (
        <Button kind="ghost" onClick={() => onChange(EMPTY_FILTER)}>
          {filter.clear}
        </Button>
      )}
    </form>
  );
}

interface FilterFieldProps extends Props {
  field: FilterField;
  label: string;
}

interface TextFilterProps extends FilterFieldProps {
  hint?: string;
  /** A tooltip that is longer than the placeholder. */
  help?: string;
  isDate?: boolean;
  /** Whether the `/` shortcut focuses this field. */
  isSearchTarget?: boolean;
}

/** Text filter that applies on Enter or blur, to avoid a request per keystroke. */
function TextFilter({
  value,
  onChange,
  field,
  label,
  hint,
  help,
  isDate,
  isSearchTarget,
}: TextFilterProps) {
  const id = useId();
  const current = value[field] ?? "";
  const applyValue = (text: string) => {
    if (text.trim() !== current) onChange({ [field]: text.trim() || undefined });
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
        type={isDate ? "date" : "text"}
        defaultValue={current}
        title={help ?? hint}
        placeholder={hint}
        data-search={isSearchTarget ? "" : undefined}
        className={isDate ? "" : "sm:w-36"}
        onBlur={(event) => applyValue(event.target.value)}
        onKeyDown={(event) => {
          if (event.key === "Enter") applyValue(event.currentTarget.value);
        }}
        autoComplete="off"
        spellCheck={false}
      />
    </div>
  );
}

function SelectFilter({
  value,
  onChange,
  field,
  label,
  options,
}: FilterFieldProps & { options: Record<string, string> }) {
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
        onChange={(event) => onChange({ [field]: event.target.value || undefined })}
      >
        {Object.entries(options).map(([choice, name]) => (
          <option key={choice} value={choice}>
            {name}
          </option>
        ))}
      </Select>
    </div>
  );
}
