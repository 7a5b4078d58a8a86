/** Lets another API key take over a key's webhooks and purge hooks. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { hasScope } from "@/api/scopes";
import { formatInlineName } from "@/format/escape";
import { Button } from "@/ui/button";
import { Field, Select } from "@/ui/field";
import { QueryStateView } from "@/ui/state-view";
import { ImpactLists, isTransferable } from "./impact";
import { isRevokedOrExpired } from "./status";
import { words } from "./words";

interface Props {
  apiKey: Key;
  /** The keys to choose a successor from. */
  keys: readonly Key[];
}

export const useKeyTransfer = () =>
  useApiMutation("transferKey", {
    invalidates: ["getKeyImpact", "listHooks", "listWebhooks"],
    successMessage: ({ disabledWebhooks }) => words.transfer.done(disabledWebhooks.length),
    errorMessage: words.transfer.failed,
  });

export function SuccessorField({
  apiKey,
  keys,
  value,
  onChange,
}: Props & { value: string; onChange: (id: string) => void }) {
  const candidates = keys.filter(
    (key) =>
      key.id !== apiKey.id && !isRevokedOrExpired(key) && hasScope(key.scopes, "hooks:admin"),
  );
  return (
    <Field label={words.transfer.to} hint={words.transfer.hint}>
      {(control) => (
        <Select
          {...control}
          className="w-full"
          value={value}
          onChange={(event) => onChange(event.target.value)}
        >
          <option value="">{words.transfer.noKey}</option>
          {candidates.map(({ id, name }) => (
            <option key={id} value={id}>
              {formatInlineName(name)}
            </option>
          ))}
        </Select>
      )}
    </Field>
  );
}

/** Shows what a revoked or expired key left behind, and offers a transfer. */
export function EndedKeyImpact({ apiKey, keys }: Props) {
  const [to, setTo] = useState("");
  const query = useApiQuery("getKeyImpact", { id: apiKey.id }, { keepPrevious: false });
  const transfer = useKeyTransfer();
  return (
    <>
      <QueryStateView query={query} resourceName={words.impact.noun}>
        {(impact) => <ImpactLists impact={impact} hasEnded />}
      </QueryStateView>
      {query.data?.stops.some(isTransferable) && (
        <>
          <SuccessorField apiKey={apiKey} keys={keys} value={to} onChange={setTo} />
          <Button
            disabled={!to || transfer.isPending}
            onClick={() => transfer.mutate({ id: apiKey.id, body: { to } })}
          >
            {words.transfer.action}
          </Button>
        </>
      )}
    </>
  );
}
