/** The custom domains of a site, and the dialog that adds one. */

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

export function DomainsPanel({ site }: { site: string }) {
  const domains = useDomains(site);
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
              {text.noneDetail}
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
      {isAdding && <AddDomainDialog site={site} close={() => setAdding(false)} />}
    </Panel>
  );
}

function AddDomainDialog({ site, close }: { site: string; close: () => void }) {
  const [input, setInput] = useState("");
  const host = input.trim();
  const isWalrusSite = isObjectId(site);
  const add = useApiMutation("addDomain", { invalidates: ["listDomains"] });
  return (
    <FormDialog
      title={isWalrusSite ? text.addToWalrusSite : text.addTitle(site)}
      submitLabel={text.add}
      close={close}
      onSubmit={() => add.mutate({ site, body: { host } }, { onSuccess: close })}
      mutation={add}
      isReady={host !== ""}
      command={wcdnCommand(
        "domains create",
        [host || "HOST"],
        isWalrusSite ? { "walrus-site": site } : { site },
      )}
    >
      <Field label={text.host} hint={text.hostHint}>
        {(control) => (
          <Input
            {...control}
            autoCapitalize="none"
            spellCheck={false}
            value={input}
            onChange={({ target }) => setInput(target.value)}
          />
        )}
      </Field>
    </FormDialog>
  );
}
