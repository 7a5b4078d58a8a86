import { expect, it } from "vitest";
import { controlPlane } from "@/demo/control-plane";
import { request } from "./calls";
import { callInstead, signIn } from "./session";

it("continues a file search past empty pages", async () => {
  const pages = {
    "": { items: [], next: "a" },
    a: { items: [], next: "b" },
    b: { items: [{ name: "needle" }], next: "c" },
  };
  callInstead(controlPlane({ listFiles: ({ cursor }) => pages[(cursor ?? "") as "a"] as never }));
  await signIn("wcdn_test");
  expect(await request("listFiles", { q: "needle" })).toEqual(pages.b);
});
