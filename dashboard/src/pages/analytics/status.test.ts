import { describe, expect, it } from "vitest";
import { mockTrafficMetrics, REGIONS, sumMetrics } from "@/demo/scenario";
import { activeFilter, availableRankings } from "./filter";
import { analyticsStatus } from "./status";
import { countryName } from "./top";

const [region] = REGIONS;
if (!region) throw new Error("the demo has regions");
const subset = {
  ...sumMetrics([mockTrafficMetrics(region, 0, 60)]),
  requests: 1_000,
  memoryHits: 600,
  diskHits: 300,
  redisHits: 0,
};
const total = { ...subset, misses: 100, serverErrors: 1, bytes: 4_000_000, originBytes: 400_000 };

describe("the sentence of analytics", () => {
  it("compares requests with those before", () => {
    expect(analyticsStatus({ total, before: { ...total, requests: 800 } }, "1h")).toEqual({
      tone: "ok",
      summary: "1 k requests in the last hour, up 25 % from the previous period",
      detail:
        "The cache hit rate was 90.0 %. Edges served 3.81 MiB and fetched 391 KiB from origins.",
    });
    expect(analyticsStatus({ total, before: { ...total, requests: 2_000 } }, "7d").summary).toBe(
      "1 k requests in the last 7 days, down 50 % from the previous period",
    );
    expect(analyticsStatus({ total, before: { ...total, requests: 0 } }, "24h").summary).toBe(
      "1 k requests in the last 24 hours",
    );
  });

  it("says first that requests fail", () => {
    const pageStatus = analyticsStatus(
      { total: { ...total, serverErrors: 80 }, before: total },
      "1h",
    );
    expect(pageStatus).toMatchObject({ tone: "bad", summary: "8.0 % of requests are failing" });
  });

  it("tells silence from a sudden one", () => {
    const nothing = { ...total, requests: 0 };
    expect(analyticsStatus({ total: nothing, before: nothing }, "1h").tone).toBe("ok");
    expect(analyticsStatus({ total: nothing, before: total }, "1h")).toEqual({
      tone: "warn",
      summary: "No requests in the last hour",
      detail: "The previous period had 1 k requests.",
    });
  });
});

describe("what is counted", () => {
  it("is one thing, the narrowest", () => {
    expect(activeFilter({ vault: "photos", region: "eu-west" })).toEqual(["vault", "photos"]);
    expect(activeFilter({ region: undefined })).toBeUndefined();
  });

  it("is ranked by what edges tell of it", () => {
    const breakdowns = ["failure", "referrer", "country", "status"];
    expect(availableRankings("vault", false)).toEqual(["content", "name", ...breakdowns]);
    expect(availableRankings("region", false)).not.toContain("failure");
    expect(availableRankings("region", false)).not.toContain("vault");
    expect(availableRankings(undefined, true)).toEqual(["content", "name", "vault", ...breakdowns]);
  });
});

describe("a country", () => {
  it("has a name if it is one", () => {
    expect(countryName("DE")).toBe("Germany (DE)");
    expect(countryName("<b>")).toBeUndefined();
  });
});
