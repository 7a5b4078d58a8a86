import { describe, expect, it } from "vitest";
import {
  bitrateQuantity,
  byteQuantity,
  countQuantity,
  formatInteger,
  formatQuantity,
  groupDigits,
  microsQuantity,
  percentQuantity,
  rateQuantity,
} from "./numbers";
import { formatDate, formatDuration, formatRelative, formatTimeOfDay } from "./times";
import { degradationStartIndex, errorRate, TRAFFIC_METRICS } from "./traffic";
import { plural } from "./words";

describe("figures", () => {
  it("have three digits that count, and the unit that fits", () => {
    const text = [
      [byteQuantity(0), "0 B"],
      [byteQuantity(999), "999 B"],
      [byteQuantity(1_023), "1,023 B"],
      [byteQuantity(1_024), "1 KiB"],
      [byteQuantity(1_048_500), "1 MiB"],
      [byteQuantity(688_000_000), "656 MiB"],
      [bitrateQuantity(12.5e9), "12.5 Gbit/s"],
      [rateQuantity(18_400), "18.4 k/s"],
      [rateQuantity(0.25), "0.25 /s"],
      [countQuantity(1_204), "1.2 k"],
      [microsQuantity(380), "0.38 ms"],
      [microsQuantity(31_000), "31 ms"],
      [microsQuantity(1_250_000), "1.25 s"],
    ] as const;
    for (const [figure, expected] of text) expect(formatQuantity(figure)).toBe(expected);
    expect(formatInteger(1_204)).toBe("1,204");
    for (const value of [0, 0.0005, 1.005, 12.5, 999.9996, 1_000, 1_234_567.89, -48_200.5]) {
      expect(groupDigits(value)).toBe(value.toLocaleString("en"));
    }
  });

  it("do not call nearly all all, nor hardly anything nothing", () => {
    expect(formatQuantity(percentQuantity(0.99996))).toBe("99.9 %");
    expect(formatQuantity(percentQuantity(1))).toBe("100 %");
    expect(formatQuantity(percentQuantity(0.0004))).toBe("0.04 %");
    expect(formatQuantity(percentQuantity(0))).toBe("0 %");
  });
});

describe("times", () => {
  const now = new Date("2026-12-22T03:12:00Z");

  it("are told as British English has them", () => {
    for (let month = 0; month < 12; month += 1) {
      const date = new Date(Date.UTC(2025, month, 1 + month * 2, month * 2, 5, 9));
      const text = (options: Intl.DateTimeFormatOptions) =>
        date.toLocaleString("en-GB", { timeZone: "UTC", ...options });
      expect(formatTimeOfDay(date, { seconds: true })).toBe(text({ timeStyle: "medium" }));
      expect(formatDate(date, now)).toBe(text({ day: "numeric", month: "short", year: "numeric" }));
    }
  });

  it("are told by their largest unit", () => {
    expect(formatDuration(8 * 60_000 + 59_000)).toBe("8 minutes");
    expect(formatDuration(1_000)).toBe("1 second");
    expect(formatRelative(new Date("2026-12-22T03:04:00Z"), now)).toBe("8 minutes ago");
    expect(formatRelative(new Date("2027-03-15T03:12:00Z"), now)).toBe("in 83 days");
  });
});

describe("trouble", () => {
  it("begins where a line went wrong that is still wrong", () => {
    const line = [0.95, 0.95, null, 0.9, 0.91, null];
    expect(degradationStartIndex(line, 0.95, TRAFFIC_METRICS.hits)).toBe(2);
    expect(degradationStartIndex([...line, 0.95], 0.95, TRAFFIC_METRICS.hits)).toBeUndefined();
    expect(degradationStartIndex([], 0.95, TRAFFIC_METRICS.hits)).toBeUndefined();
  });

  it("is not known where nobody asked for anything", () => {
    expect(errorRate({ requests: 0, serverErrors: 0 } as never)).toBeNull();
    expect(errorRate({ requests: 8, serverErrors: 1, failedTransfers: 3 } as never)).toBe(0.5);
  });
});

it("one thing is one thing", () => {
  expect(plural(1, "# node", "# nodes")).toBe("1 node");
  expect(plural(1_300, "# node", "# nodes")).toBe("1,300 nodes");
});
