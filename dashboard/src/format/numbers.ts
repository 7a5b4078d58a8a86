/** Number formatting with three significant digits and a unit. */

/** A formatted number. The unit is separate so that it can be rendered smaller. */
export interface Quantity {
  value: string;
  unit: string;
}

const MINUS_SIGN = "−";

/**
 * Formats like `toLocaleString("en")`, with at most `decimals` decimal places. Avoids `Intl`, whose locale data takes longer
 * to load on a phone than the page takes to render.
 */
export function groupDigits(value: number, decimals = 3): string {
  const [whole = "", rest = ""] = value.toFixed(decimals).split(".");
  const digits = rest.replace(/0+$/, "");
  return whole.replace(/\B(?=(?:\d{3})+$)/g, ",") + (digits && `.${digits}`);
}

function formatSignificant(value: number, significantDigits = 3): string {
  const whole = Math.abs(value) >= 1 ? Math.floor(Math.log10(Math.abs(value))) + 1 : 0;
  const decimals = Math.max(0, significantDigits - whole);
  return groupDigits(value, decimals).replace("-", MINUS_SIGN);
}

function scaleToUnit(value: number, step: number, units: readonly string[]): Quantity {
  let unitIndex = 0;
  let rest = value;
  // A value that would round up to `step` moves to the next unit.
  while (Math.abs(rest) >= step * 0.9995 && unitIndex < units.length - 1) {
    rest /= step;
    unitIndex += 1;
  }
  return {
    value: unitIndex === 0 ? formatSignificant(Math.round(rest)) : formatSignificant(rest),
    unit: units[unitIndex] ?? "",
  };
}

/** A size in binary units, as in the CLI: 48,200,000 is "46 MiB". */
export function byteQuantity(value: number): Quantity {
  return scaleToUnit(value, 1_024, ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]);
}

/** Formats a bit rate: 1,500,000,000 is "1.5 Gbit/s". */
export function bitrateQuantity(bitsPerSecond: number): Quantity {
  return scaleToUnit(bitsPerSecond, 1_000, ["bit/s", "kbit/s", "Mbit/s", "Gbit/s", "Tbit/s"]);
}

/** Formats a count with an SI prefix: 18,400 is "18.4 k". */
export function countQuantity(value: number): Quantity {
  return scaleToUnit(value, 1_000, ["", "k", "M", "G", "T"]);
}

/** Formats an integer with all its digits: "1,204". */
export function formatInteger(value: number): string {
  return groupDigits(value, 0).replace("-", MINUS_SIGN);
}

/** Formats a per-second rate: "18.4 k/s". */
export function rateQuantity(perSecond: number): Quantity {
  if (perSecond > 0 && perSecond < 10)
    return { value: formatSignificant(perSecond, 2), unit: "/s" };
  const { value, unit } = countQuantity(perSecond);
  return { value, unit: `${unit}/s` };
}

/** Formats a fraction as "94.8 %". Values close to 0 % or 100 % are not rounded to them. */
export function percentQuantity(ratio: number): Quantity {
  const value = ratio * 100;
  const text =
    Math.abs(value) < 1 ? formatSignificant(value, 2) : value.toFixed(1).replace("-", MINUS_SIGN);
  const label = value < 100 && text === "100.0" ? "99.9" : text.replace(/^(100|0)\.0$/, "$1");
  return { value: label, unit: "%" };
}

/** Formats a duration given in microseconds: "31 ms". */
export function microsQuantity(value: number): Quantity {
  if (value >= 999_500) return { value: formatSignificant(value / 1_000_000), unit: "s" };
  return { value: formatSignificant(value / 1_000, value < 10_000 ? 2 : 3), unit: "ms" };
}

/** Joins a value and its unit: "48.2 MiB", "18.4 k/s". */
export function formatQuantity({ value, unit }: Quantity): string {
  return unit === "" ? value : `${value} ${unit}`;
}
