/** Panel of the publishers' wallets, and the date until which they pay for renewals. Only operators get this data. */

import type { CoinBalance, Funding, Wallet } from "@wcdn/client";
import { formatSui, formatWal } from "@/format/cost";
import { formatDate, formatRelative } from "@/format/times";
import { CopyableId } from "@/ui/copy";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

const { funding: text } = words;

export function FundingPanel({ funding }: { funding: Funding }) {
  const { wallets, priceMarginPercent } = funding;
  const hasUnspendable = wallets.some(({ wal, sui }) => wal?.unspendable || sui?.unspendable);
  return (
    <Panel title={text.title}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3 border-b">
        <FundedUntil funding={funding} />
        {hasUnspendable && (
          <Notice tone="warn">
            <span className="wrap-anywhere">{text.convert}</span>
          </Notice>
        )}
      </PanelBody>
      {wallets.length > 0 && (
        <Table label={text.wallets} items={wallets} columns={COLUMNS} getId={(it) => it.address} />
      )}
      <PanelFoot>
        {text.note} {priceMarginPercent ? text.margin(priceMarginPercent) : null}
      </PanelFoot>
    </Panel>
  );
}

function FundedUntil({ funding }: { funding: Funding }) {
  const { headline, note } = describeFunding(funding);
  return (
    <div>
      <p className="text-2xl font-[550] tracking-[-0.02em]">{headline}</p>
      <p className="text-muted-foreground">
        <UntrustedText text={note} />
      </p>
    </div>
  );
}

function describeFunding(funding: Funding): { headline: string; note: string } {
  if (!funding.fundedUntil) return { headline: text.unknown, note: funding.problem ?? "" };
  const date = new Date(funding.fundedUntil);
  if (date.getTime() <= Date.now()) return { headline: text.exhausted, note: text.exhaustedNote };
  const formatHeadline = funding.outlastsForecast ? text.untilAtLeast : text.until;
  return { headline: formatHeadline(formatDate(date)), note: formatRelative(date) };
}

interface BalanceProps {
  balance: CoinBalance | null | undefined;
  format: (units: number) => string;
}

function Balance({ balance, format }: BalanceProps) {
  if (!balance) return <span className="text-warn">{words.unknown}</span>;
  return (
    <span className="whitespace-normal">
      {format(balance.spendable)}
      {balance.unspendable > 0 && (
        <small className="block text-xs text-warn">
          {text.unspendable(format(balance.unspendable))}
        </small>
      )}
    </span>
  );
}

const COLUMNS: readonly Column<Wallet>[] = [
  {
    id: "address",
    header: text.wallet,
    cell: ({ address, problem, isMain }) => (
      <>
        <CopyableId value={address} />
        {isMain && (
          <small className="block whitespace-normal text-xs text-muted-foreground">
            {text.mainWallet}
          </small>
        )}
        {problem && <UntrustedText text={problem} className="block text-xs text-warn" />}
      </>
    ),
  },
  {
    id: "wal",
    header: "WAL",
    isNumeric: true,
    cell: ({ wal }) => <Balance balance={wal} format={formatWal} />,
  },
  {
    id: "sui",
    header: "SUI",
    isNumeric: true,
    cell: ({ sui }) => <Balance balance={sui} format={formatSui} />,
  },
];
