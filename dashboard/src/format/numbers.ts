/** Figures as people read them: three digits that count, and a unit. */

/** A figure, with its unit apart so that it can be smaller. */
export interface Figure {
  value: string;
  unit: string;
}

const MINUS = "−";

/**
 * As `toLocaleString("en")` says it, with so many digits behind the point at most. That needs what browsers know of
 * languages, and a phone reads it for longer than it takes to show a page.
 */
export function grouped(value: number, fraction = 3): string {
  const [whole = "", rest = ""] = value.toFixed(fraction).split(".");
  const digits = rest.replace(/0+$/, "");
  return whole.replace(/\B(?=(?:\d{3})+$)/g, ",") + (digits && `.${digits}`);
}

function digits(value: number, most = 3): string {
  const whole = Math.abs(value) >= 1 ? Math.floor(Math.log10(Math.abs(value))) + 1 : 0;
  const fraction = Math.max(0, most - whole);
  return grouped(value, fraction).replace("-", MINUS);
}

function scaled(value: number, step: number, units: readonly string[]): Figure {
  let at = 0;
  let rest = value;
  // What would be rounded to a thousand is one of the next unit.
  while (Math.abs(rest) >= step * 0.9995 && at < units.length - 1) {
    rest /= step;
    at += 1;
  }
  return { value: at === 0 ? digits(Math.round(rest)) : digits(rest), unit: units[at] ?? "" };
}

/** A size in binary units, as in the CLI: 48,200,000 is "46 MiB". */
export function bytes(value: number): Figure {
  return scaled(value, 1_024, ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]);
}

/** Bits of a line: 1,500,000,000 as "1.5 Gbit/s". */
export function bitrate(bitsPerSecond: number): Figure {
  return scaled(bitsPerSecond, 1_000, ["bit/s", "kbit/s", "Mbit/s", "Gbit/s", "Tbit/s"]);
}

/** 18,400 as "18.4 k". */
export function count(value: number): Figure {
  return scaled(value, 1_000, ["", "k", "M", "G", "T"]);
}

/** All digits, for whom each counts: "1,204". */
export function whole(value: number): string {
  return grouped(value, 0).replace("-", MINUS);
}

/** So many in a second: "18.4 k/s". */
export function rate(perSecond: number): Figure {
  if (perSecond > 0 && perSecond < 10) return { value: digits(perSecond, 2), unit: "/s" };
  const { value, unit } = count(perSecond);
  return { value, unit: `${unit}/s` };
}

/** A share of one as "94.8 %"; those next to all or nothing are not rounded to it. */
export function percent(share: number): Figure {
  const value = share * 100;
  const text = Math.abs(value) < 1 ? digits(value, 2) : value.toFixed(1).replace("-", MINUS);
  const told = value < 100 && text === "100.0" ? "99.9" : text.replace(/^(100|0)\.0$/, "$1");
  return { value: told, unit: "%" };
}

/** A time in microseconds as "31 ms". */
export function micros(value: number): Figure {
  if (value >= 999_500) return { value: digits(value / 1_000_000), unit: "s" };
  return { value: digits(value / 1_000, value < 10_000 ? 2 : 3), unit: "ms" };
}

/** As one text: "48.2 MiB", "18.4 k/s". */
export function text({ value, unit }: Figure): string {
  return unit === "" ? value : `${value} ${unit}`;
}
