import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it } from "vitest";
import { NODES } from "@/demo/scenario";
import { visitPage } from "@/demo/visit";

const HOSTILE = `"><img src=x onerror=alert(1)> \u202egnp.exe 'a' ${"long".repeat(60)}`;
const items = NODES.map((node, index) =>
  index === 0 ? { ...node, cordoned: true, cordonReason: HOSTILE } : node,
);

describe("the page of nodes", () => {
  it("shows a reason as the text that it is", async () => {
    const { container } = await visitPage("/nodes?node=eu-west-1", {
      listNodes: () => ({ head: "7:1", items }),
    });
    const panel = await screen.findByRole("region", { name: "eu-west-1" });
    expect(within(panel).getByText(HOSTILE.replace("\u202e", "[U+202E]"))).toBeTruthy();
    expect(container.querySelector("img")).toBeNull();
  });

  it("shows why a disk cache is failing", async () => {
    const diskCache = { state: "failing", error: "disk full", capacityBytes: 9, usedBytes: 0 };
    await visitPage("/nodes?node=eu-west-1", {
      listNodes: () => ({ head: "7:1", items: NODES.map((node) => ({ ...node, diskCache })) }),
    });
    const panel = await screen.findByRole("region", { name: "eu-west-1" });
    expect(within(panel).getByText("failing")).toBeTruthy();
    expect(within(panel).getByText("disk full")).toBeTruthy();
  });

  it("cordons a node with a reason", async () => {
    const dialog: unknown[] = [];
    const cordonNode = (params: unknown) => {
      dialog.push(params);
      return NODES[1] as (typeof NODES)[number];
    };
    await visitPage("/nodes?node=eu-west-2", {
      listNodes: () => ({ head: "7:1", items }),
      cordonNode,
    });
    const panel = await screen.findByRole("region", { name: "eu-west-2" });
    const user = userEvent.setup();
    await user.click(within(panel).getByRole("button", { name: "Cordon" }));
    await user.type(await screen.findByLabelText("Reason"), "new disks{Enter}");
    await waitFor(() =>
      expect(dialog).toEqual([{ id: "eu-west-2", body: { reason: "new disks" } }]),
    );
  });

  it("drains a region with a reason, and resumes it", async () => {
    await visitPage("/nodes");
    const table = within(await screen.findByRole("table", { name: "Regions" }));
    const row = within(table.getByRole("row", { name: /eu-west/ }));
    const user = userEvent.setup();
    await user.click(await row.findByRole("button", { name: "Drain" }));
    await user.type(await screen.findByLabelText("Reason"), "upgrade{Enter}");
    expect(await row.findByText("upgrade")).toBeTruthy();
    await user.click(await row.findByRole("button", { name: "Resume" }));
    await waitFor(() => expect(row.queryByText("drained")).toBeNull());
  });

  it("says what hides the nodes", async () => {
    await visitPage("/nodes?region=nowhere");
    expect(await screen.findByText("No edges in nowhere")).toBeTruthy();
  });
});
