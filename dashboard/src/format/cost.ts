/** Formatting of storage costs. */

const FROST_PER_WAL = 1_000_000_000;

/** Formats a cost in FROST as WAL, with up to four decimals: "0.1801 WAL". */
export function formatWal(frost: number): string {
  return `${(frost / FROST_PER_WAL).toLocaleString("en", { maximumFractionDigits: 4 })} WAL`;
}
