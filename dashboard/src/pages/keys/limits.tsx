/** Form fields for a key's optional limits: request rate, and sizes for keys that upload. */

import { hasScope } from "@/api/scopes";
import { Field, Input } from "@/ui/field";
import type { FieldErrors, KeyDraft } from "./draft";
import { words } from "./words";

interface Props {
  draft: KeyDraft;
  onChange: (part: Partial<KeyDraft>) => void;
  problems: FieldErrors;
}

const { form } = words;

export function KeyLimitFields({ draft, onChange, problems }: Props) {
  const uploads = draft.isAll || hasScope(draft.scopes, "files:upload");
  const limits = (
    [
      ["perMinute", form.perMinute, form.perMinuteHint],
      ["maxFile", form.maxFile, form.maxFileHint],
      ["maxBytes", form.maxBytes, form.maxBytesHint],
    ] as const
  ).filter(([field]) => uploads || field === "perMinute");
  const hasErrors = limits.some(([field]) => problems[field]);
  return (
    <details open={hasErrors || undefined}>
      <summary className="min-h-6 cursor-pointer font-medium">{form.limits}</summary>
      <div className="grid gap-4 pt-2 sm:grid-cols-2">
        {limits.map(([field, label, hint]) => (
          <Field key={field} label={label} hint={hint} problem={problems[field]}>
            {(control) => (
              <Input
                {...control}
                value={draft[field]}
                onChange={(event) => onChange({ [field]: event.target.value })}
                inputMode={field === "perMinute" ? "numeric" : "text"}
                autoComplete="off"
              />
            )}
          </Field>
        ))}
      </div>
    </details>
  );
}
