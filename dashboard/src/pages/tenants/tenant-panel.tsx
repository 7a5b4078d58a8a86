/** Detail panel and actions for the selected tenant. */

import { Link } from "@tanstack/react-router";
import type { TenantDetails, UsageSummary } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatWal } from "@/format/cost";
import { formatInlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { LimitDetails } from "@/pages/usage/limits";
import { Button, CloseButton } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { TenantState } from "./columns";
import {
  CreateTenantDialog,
  DeleteTenantDialog,
  ResumeTenantDialog,
  SuspendTenantDialog,
} from "./dialogs";
import { findTenantLimits, isAmbiguous, isSuspended } from "./status";
import { words } from "./words";

const { details } = words;

const MAX_LISTED_VAULTS = 50;

export function TenantPanel({ name, close }: { name: string; close: () => void }) {
  const canReadUsage = useCanCall("getUsageSummary");
  const canListVaults = useCanCall("listVaults");
  const query = useApiQuery("getTenant", { id: name });
  const usage = useApiQuery(
    "getUsageSummary",
    { owner: name },
    { enabled: canReadUsage && query.isSuccess },
  );
  return (
    <Panel
      title={<UntrustedText truncate="lines" text={name} />}
      aside={<CloseButton close={close} />}
    >
      <QueryStateView query={query} resourceName={words.tenantNoun}>
        {(tenant) => (
          <>
            <PanelBody className="grid grid-cols-1 gap-4">
              <Properties tenant={tenant} usage={usage.data} />
              {canListVaults && <Content tenant={tenant} />}
              {canReadUsage && (
                <QueryStateView query={usage} resourceName={details.usageNoun}>
                  {(summary) => <UsageAndLimits name={name} usage={summary} />}
                </QueryStateView>
              )}
              <Actions tenant={tenant} usage={usage.data} onDeleted={close} />
            </PanelBody>
            {canReadUsage && (
              <PanelFoot>
                <Link to="/usage" search={{ owner: name }} className="link">
                  {details.usage}
                </Link>
              </PanelFoot>
            )}
          </>
        )}
      </QueryStateView>
    </Panel>
  );
}

interface Props {
  tenant: TenantDetails;
  /** Undefined while it loads, and if the caller may not read it. */
  usage: UsageSummary | undefined;
}

/** Lists names, each rendered by `render`. */
function listNames(
  names: readonly string[],
  render = (name: string): ReactNode => <UntrustedText text={name} />,
): ReactNode {
  if (names.length === 0) return <span className="text-muted-foreground">{details.none}</span>;
  return (
    <ul className="grid gap-1.5">
      {names.map((name) => (
        <li key={name}>{render(name)}</li>
      ))}
    </ul>
  );
}

function Properties({ tenant, usage }: Props) {
  // The API returns empty lists to other callers, which must not be shown as "None".
  const canListKeys = useCanCall("listKeys");
  const stateDetail = words.stateDetails[tenant.state];
  const keyLink = (name: string) => (
    <Link to="/keys" search={{ id: name }} className="link">
      <UntrustedText text={name} />
    </Link>
  );
  const created = (
    <>
      <FormattedTimestamp at={tenant.createdAt} />
      {tenant.createdBy && ` ${details.by(formatInlineName(tenant.createdBy))}`}
    </>
  );
  return (
    <>
      {stateDetail && <Notice tone={isAmbiguous(tenant) ? "warn" : "ok"}>{stateDetail}</Notice>}
      <DescriptionList
        items={[
          [words.state, <TenantState key="state" tenant={tenant} limits={usage?.limits} />],
          [details.created, created],
          [words.files, formatInteger(tenant.files)],
          [words.size, <FormattedByteSize key="size" value={tenant.bytes} />],
          [details.keys, canListKeys ? listNames(tenant.keys, keyLink) : undefined],
          [details.people, canListKeys ? listNames(tenant.people) : undefined],
          [details.trustRules, canListKeys ? listNames(tenant.trustRules) : undefined],
        ]}
      />
    </>
  );
}

function Content({ tenant }: Pick<Props, "tenant">) {
  const query = useApiQuery("listVaults", { owner: tenant.name, limit: MAX_LISTED_VAULTS });
  const siteLink = (site: string) => (
    <Link to="/sites" search={{ site }} className="link wrap-anywhere">
      {site}
    </Link>
  );
  const vaultLink = (vault: string) => (
    <Link to="/files" search={{ vault }} className="link">
      <UntrustedText text={vault} />
    </Link>
  );
  return (
    <QueryStateView query={query} resourceName={details.vaultsNoun}>
      {({ items, next }) => {
        const sites = items.flatMap(({ hostedSite }) => hostedSite ?? []);
        const vaults = items.flatMap(({ hostedSite, name }) => (hostedSite ? [] : name));
        const omitted = next ? tenant.vaults - items.length : 0;
        return (
          <>
            <DescriptionList
              items={[
                [words.sites, listNames(sites, siteLink)],
                [words.vaults, listNames(vaults, vaultLink)],
              ]}
            />
            {omitted > 0 && <p className="text-muted-foreground">{details.more(omitted)}</p>}
          </>
        );
      }}
    </QueryStateView>
  );
}

function UsageAndLimits({ name, usage }: { name: string; usage: UsageSummary }) {
  const limits = findTenantLimits(usage.limits, name);
  return (
    <DescriptionList
      items={[
        [details.traffic, <FormattedByteSize key="traffic" value={usage.trafficBytes} />],
        [details.cost, formatWal(usage.costFrost)],
        [details.limits, limits ? <LimitDetails key="limits" limits={limits} /> : details.none],
      ]}
    />
  );
}

function Actions({ tenant, usage, onDeleted }: Props & { onDeleted: () => void }) {
  const [dialog, setDialog] = useState<"adopt" | "suspend" | "resume" | "delete">();
  const canSuspend = useCanCall("suspend");
  // Adopting and deleting both need the keys:admin scope.
  const canAdminister = useCanCall("deleteTenant");
  if (!canSuspend && !canAdminister) return null;
  const { name, state } = tenant;
  const close = () => setDialog(undefined);
  // Without the usage summary the suspension is unknown, so both actions are offered.
  const suspended = usage && isSuspended(tenant, usage.limits);
  return (
    <div className="flex flex-wrap gap-2">
      {canAdminister && (state === "api_key" || isAmbiguous(tenant)) && (
        <Button onClick={() => setDialog("adopt")}>{words.create.openAdopt}</Button>
      )}
      {canSuspend && suspended !== false && (
        <Button onClick={() => setDialog("resume")}>{words.resume.open}</Button>
      )}
      {canSuspend && !suspended && (
        <Button kind="danger" onClick={() => setDialog("suspend")}>
          {words.suspend.open}
        </Button>
      )}
      {canAdminister && (
        <Button kind="danger" onClick={() => setDialog("delete")}>
          {words.remove.open}
        </Button>
      )}
      {dialog === "adopt" && <CreateTenantDialog adoptedName={name} close={close} />}
      {dialog === "suspend" && <SuspendTenantDialog name={name} close={close} />}
      {dialog === "resume" && <ResumeTenantDialog name={name} close={close} />}
      {dialog === "delete" && (
        <DeleteTenantDialog name={name} close={close} onDeleted={onDeleted} />
      )}
    </div>
  );
}
