import { screen } from "@testing-library/react";
import { expect, it } from "vitest";
import { vault } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

it.each([
  ["vault", "docs", "TRAFFIC_CAP", /^Vault docs has reached its monthly traffic cap/],
  ["owner", "acme", "OWNER_TRAFFIC_CAP", /^The tenant of vault docs has reached/],
  ["vault", "docs", "SUSPENDED", /^An operator suspended vault docs/],
])("the Files page explains that %s %s has %s", async (kind, name, restriction, text) => {
  const limits = [
    { kind: "vault", name: "other", restriction: "SUSPENDED" },
    { kind, name, restriction },
  ];
  await visitPage("/files?vault=docs", {
    listVaults: () => ({ items: [vault("docs", 0, 0, { owner: "acme" })] }) as never,
    getUsageSummary: () => ({ limits }) as never,
  });
  expect((await screen.findByText(text)).textContent).toContain("thumbnails");
});
