/** The custom domains of a site or a vault, and the dialog that adds one. */

import { Globe, Plus } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnCommand } from "@/format/shell";
import { Button } from "@/ui/button";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { DomainItem } from "./domain";
import { useDomains } from "./query";
import { isObjectId } from "./walrus/site";
import { words } from "./words";

const { domains: text } = words;

/** A site's name or object ID, or a vault's name. */
type Target = { site: string; vault?: undefined } | { site?: undefined; vault: string };

export function DomainsPanel(target: Target) {
  const domains = useDomains(target.site, target.vault);
  const [isAdding, setAdding] = useState(false);
  return (
    <Panel
      title={text.title}
      aside={
        useCanCall("addDomain") && (
          <Button onClick={() => setAdding(true)}>
            <Plus /> {text.open}
          </Button>
        )
      }
    >
      <QueryStateView
        query={{ ...domains, data: domains.items }}
        resourceName={text.noun}
        empty={(items) =>
          items.length === 0 && (
            <EmptyState icon={Globe} title={text.none}>
              {target.vault ? text.noneForVault : text.noneDetail}
            </EmptyState>
          )
        }
      >
        {(items) => (
          <ul className="divide-y">
            {items.map((domain) => (
              <DomainItem key={domain.host} domain={domain} />
            ))}
          </ul>
        )}
      </QueryStateView>
      {isAdding && <AddDomainDialog target={target} close={() => setAdding(false)} />}
    </Panel>
  );
}

function AddDomainDialog({ target, close }: { target: Target; close: () => void }) {
  const [input, setInput] = useState("");
  const host = input.trim();
  const name = target.vault ?? target.site;
  const isWalrusSite = !target.vault && isObjectId(name);
  const addToSite = useApiMutation("addDomain", { invalidates: ["listDomains"] });
  const addToVault = useApiMutation("addVaultDomain", { invalidates: ["listDomains"] });
  const submit = () =>
    target.vault
      ? addToVault.mutate({ id: name, body: { host } }, { onSuccess: close })
      : addToSite.mutate({ site: name, body: { host } }, { onSuccess: close });
  return (
    <FormDialog
      title={isWalrusSite ? text.addToWalrusSite : text.addTitle(name)}
      submitLabel={text.add}
      close={close}
      onSubmit={submit}
      mutation={target.vault ? addToVault : addToSite}
      isReady={host !== ""}
      command={wcdnCommand(
        "domains create",
        [host || "HOST"],
        isWalrusSite ? { "walrus-site": name } : target,
      )}
    >
      <Field label={text.host} hint={text.hostHint}>
        {(control) => (
          <Input
            {...control}
            autoCapitalize="none"
            spellCheck={false}
            value={input}
            onChange={(event) => setInput(event.target.value)}
          />
        )}
      </Field>
    </FormDialog>
  );
}
