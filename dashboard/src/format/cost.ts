/** Formatting of storage costs and wallet balances. */

/** Formats a cost in FROST as WAL, with up to four decimals: "0.1801 WAL". */
export function formatWal(frost: number): string {
  return formatCoins(frost, "WAL");
}

/** Formats an amount in MIST as SUI, with up to four decimals. */
export function formatSui(mist: number): string {
  return formatCoins(mist, "SUI");
}

/** Formats billionths of a coin. It rounds down, as the CLI does. */
function formatCoins(units: number, symbol: string): string {
  const coins = Math.floor(units / 100_000) / 10_000;
  return `${coins.toLocaleString("en", { maximumFractionDigits: 4 })} ${symbol}`;
}
