/** Panel of storage budgets, traffic caps and suspensions. */

import type { Budget, TenantLimits, UsageSummary } from "@wcdn/client";
import { formatWal } from "@/format/cost";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { Badge, Tag } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Meter } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

const { limits: text } = words;

/** The fraction of a limit above which its meter is amber. */
const WARNING_RATIO = 0.8;

export function LimitsPanel({ summary: { budget, limits } }: { summary: UsageSummary }) {
  return (
    <Panel title={text.title}>
      {budget && (
        <PanelBody className="border-b">
          <BudgetMeter label={text.networkBudget} budget={budget} />
        </PanelBody>
      )}
      {limits.length === 0 ? (
        <PanelBody className="text-muted-foreground">{text.none}</PanelBody>
      ) : (
        <DataTable
          label={text.title}
          items={limits}
          columns={COLUMNS}
          getId={getId}
          needsAttention={hasProblem}
        />
      )}
    </Panel>
  );
}

function describeProblem({ kind, restriction, suspendedAt, budget }: TenantLimits) {
  if (restriction === "SUSPENDED") return suspendedAt ? text.suspended : text.ownerSuspended;
  if (restriction === "OWNER_TRAFFIC_CAP" && kind !== "owner") return text.ownerCapped;
  if (restriction) return text.capped;
  return budget?.remainingFrost === 0 ? text.spent : undefined;
}

const getId = ({ kind, name }: TenantLimits) => `${kind} ${name}`;
const hasProblem = (limits: TenantLimits) => describeProblem(limits) !== undefined;

const COLUMNS: readonly Column<TenantLimits>[] = [
  {
    id: "name",
    header: words.name,
    width: "35%",
    cell: ({ name, kind }) => (
      <>
        <UntrustedText text={name} /> <Tag>{words.kinds[kind] ?? kind}</Tag>
      </>
    ),
  },
  {
    id: "limits",
    header: text.limit,
    cell: (limits) => (
      <div className="py-2">
        <LimitDetails limits={limits} />
      </div>
    ),
  },
];

/** Shows the suspension, cap, budget and warm allowance of one tenant, site or vault. */
export function LimitDetails({ limits }: { limits: TenantLimits }) {
  return (
    <div className="grid gap-3">
      {hasProblem(limits) && (
        <div>
          <Badge tone="bad">{describeProblem(limits)}</Badge> <UntrustedText text={limits.reason} />
        </div>
      )}
      <CapMeter limits={limits} />
      {limits.budget && <BudgetMeter label={text.budget} budget={limits.budget} />}
      {limits.warmAllowanceBytes !== undefined && (
        <p>{text.warmAllowance(formatQuantity(byteQuantity(limits.warmAllowanceBytes)))}</p>
      )}
    </div>
  );
}

/** Shows the lower of the operator's cap and the tenant's own. */
function CapMeter({ limits }: { limits: TenantLimits }) {
  const caps = [limits.operatorCapBytes, limits.tenantCapBytes].filter((cap) => cap > 0);
  if (caps.length === 0) return null;
  const max = Math.min(...caps);
  return (
    <LimitMeter
      label={max === limits.operatorCapBytes ? text.operatorCap : text.tenantCap}
      used={limits.trafficBytes}
      max={max}
      format={(bytes) => formatQuantity(byteQuantity(bytes))}
    />
  );
}

function BudgetMeter({ label, budget }: { label: string; budget: Budget }) {
  const { maxFrostPerDay: max, remainingFrost } = budget;
  return <LimitMeter label={label} used={max - remainingFrost} max={max} format={formatWal} />;
}

interface LimitMeterProps {
  label: string;
  used: number;
  max: number;
  format: (value: number) => string;
}

function LimitMeter({ label, used, max, format }: LimitMeterProps) {
  const tone = used >= max ? "bad" : used >= max * WARNING_RATIO ? "warn" : "ok";
  return (
    <div className="grid gap-1">
      <div className="grid">
        <span className="text-xs text-muted-foreground">{label}</span>
        {text.used(format(used), format(max))}
      </div>
      <Meter label={label} value={used} max={max} tone={tone} />
    </div>
  );
}
