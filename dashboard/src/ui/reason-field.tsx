/** Text field for the reason of an action. */

import { Field, Input } from "./field";

interface Props {
  label: string;
  hint: string;
  value: string;
  onChange: (value: string) => void;
}

export function ReasonField({ label, hint, value, onChange }: Props) {
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <Input
          {...control}
          value={value}
          onChange={(event) => onChange(event.target.value)}
          autoComplete="off"
        />
      )}
    </Field>
  );
}
