/** Inputs for a list of values that are added one at a time, such as vaults or IP ranges. */

import { X } from "lucide-react";
import { useId, useState } from "react";
import { escapeInvisible } from "@/format/escape";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { Field, Input, Select } from "./field";
import { UntrustedText } from "./untrusted-text";

const words = selectTranslation({ en: { add: "Add", remove: (name: string) => `Remove ${name}` } });

interface Props {
  label: string;
  hint: string;
  problem?: string | undefined;
  value: readonly string[];
  onChange: (value: string[]) => void;
  /** Autocomplete suggestions. */
  suggestions?: readonly string[];
}

export function MultiValueInput({
  label,
  hint,
  problem,
  value,
  onChange,
  suggestions = [],
}: Props) {
  const [text, setText] = useState("");
  const list = useId();
  const add = () => {
    const name = text.trim();
    if (name && !value.includes(name)) onChange([...value, name]);
    setText("");
  };
  return (
    <div className="grid gap-1.5">
      <Field label={label} hint={hint} problem={problem}>
        {(control) => (
          <div className="flex gap-2">
            <Input
              {...control}
              list={list}
              value={text}
              onChange={(event) => setText(event.target.value)}
              // Add the typed value even if the user does not press the button.
              onBlur={add}
              onKeyDown={(event) => {
                if (event.key !== "Enter" || text.trim() === "") return;
                event.preventDefault();
                add();
              }}
              autoComplete="off"
              spellCheck={false}
            />
            <Button onClick={add}>{words.add}</Button>
          </div>
        )}
      </Field>
      <datalist id={list}>
        {suggestions
          .filter((name) => !value.includes(name))
          .map((name) => (
            <option key={name} value={name} />
          ))}
      </datalist>
      <ValueList value={value} onChange={onChange} />
    </div>
  );
}

interface SelectProps extends Omit<Props, "suggestions"> {
  options: readonly string[];
  placeholder: string;
}

/** Like `MultiValueInput`, but accepts only the listed options. */
export function MultiValueSelect({ options, placeholder, value, onChange, ...field }: SelectProps) {
  return (
    <div className="grid gap-1.5">
      <Field {...field}>
        {(control) => (
          <Select
            {...control}
            className="w-full"
            value=""
            onChange={({ target }) => target.value && onChange([...value, target.value])}
          >
            <option value="">{placeholder}</option>
            {options
              .filter((name) => !value.includes(name))
              .map((name) => (
                <option key={name} value={name}>
                  {escapeInvisible(name)}
                </option>
              ))}
          </Select>
        )}
      </Field>
      <ValueList value={value} onChange={onChange} />
    </div>
  );
}

function ValueList({ value, onChange }: Pick<Props, "value" | "onChange">) {
  if (value.length === 0) return null;
  return (
    <ul className="flex flex-wrap gap-1.5">
      {value.map((name) => (
        <li key={name} className="flex max-w-full items-center rounded-sm border bg-card pl-2">
          <UntrustedText truncate="lines" text={name} />
          <button
            type="button"
            aria-label={words.remove(name)}
            onClick={() => onChange(value.filter((value) => value !== name))}
            className="grid size-6 flex-none place-items-center text-muted-foreground hover:text-foreground"
          >
            <X className="size-3" />
          </button>
        </li>
      ))}
    </ul>
  );
}
