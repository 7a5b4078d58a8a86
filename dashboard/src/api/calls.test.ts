import { expect, it } from "vitest";
import { mockControlPlane } from "@/demo/control-plane";
import { callApi } from "./calls";
import { queryClient } from "./queries";
import { setApiFetch, signIn, signOut } from "./session";

it("continues a file search past empty pages", async () => {
  const pages = {
    "": { items: [], next: "a" },
    a: { items: [], next: "b" },
    b: { items: [{ name: "needle" }], next: "c" },
  };
  setApiFetch(
    mockControlPlane({ listFiles: ({ cursor }) => pages[(cursor ?? "") as "a"] as never }),
  );
  await signIn("wcdn_test");
  expect(await callApi("listFiles", { q: "needle" })).toEqual(pages.b);
});

it("fills a list of vaults from short pages", async () => {
  const pages = {
    "": { items: [{ name: "one" }], next: "a" },
    a: { items: [{ name: "two" }], next: "b" },
  };
  setApiFetch(
    mockControlPlane({ listVaults: ({ cursor }) => pages[(cursor ?? "") as "a"] as never }),
  );
  await signIn("wcdn_test");
  const items = [{ name: "one" }, { name: "two" }];
  expect(await callApi("listVaults", { limit: 2 })).toEqual({ items, next: "b" });
});

it("forgets cached responses on sign-out", async () => {
  setApiFetch(mockControlPlane());
  await signIn("wcdn_demo");
  queryClient.setQueryData(["listSites", {}], { items: [] });
  signOut();
  expect(queryClient.getQueryData(["listSites", {}])).toBeUndefined();
});
