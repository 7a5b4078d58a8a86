import { describe, expect, it } from "vitest";
import { formatWal } from "@/format/cost";
import { isMonthlyUsageFinal, monthName, recentMonths, usageRows } from "./months";

describe("a month", () => {
  it("is one of UTC, over the turn of a year", () => {
    expect(recentMonths(3, new Date("2026-01-31T23:59:00Z"))).toEqual([
      "2026-01",
      "2025-12",
      "2025-11",
    ]);
    expect(monthName("2026-12")).toBe("December 2026");
    expect(monthName("<b>")).toBe("<b>");
  });

  it("is final once all edges have told up to its end", () => {
    const month = { month: "2026-12", usages: [] };
    expect(isMonthlyUsageFinal({ ...month, completeUntil: "2026-12-31T23:59:59Z" })).toBe(false);
    expect(isMonthlyUsageFinal({ ...month, completeUntil: "2027-01-01T00:00:00Z" })).toBe(true);
    expect(isMonthlyUsageFinal({ ...month, completeUntil: null })).toBe(false);
  });

  it("has the sum of each owner above its vaults, and a grand total", () => {
    const one = { owner: "shop", vault: "a", requests: 2, bytes: 5, uploads: 1 };
    const rest = { uploadBytes: 0, storedBytes: 7, costFrost: 180_100_000 };
    const rows = usageRows([
      { ...one, ...rest },
      { ...one, ...rest, vault: "b" },
      { ...one, ...rest, owner: "blog", vault: "c" },
    ]);
    const [sum, ...vaults] = rows.slice(0, 3);
    expect(rows.at(-1)).toMatchObject({ isGrandTotal: true, requests: 6, costFrost: 540_300_000 });
    expect(sum).toMatchObject({ owner: "shop", vaults: 2, requests: 4, storedBytes: 14 });
    expect(vaults.map(({ vault }) => vault)).toEqual(["a", "b"]);
    expect(formatWal(sum?.costFrost ?? 0)).toBe("0.3602 WAL");
  });
});
