import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { AlertRule } from "@wcdn/client";
import { describe, expect, it, vi } from "vitest";
import { callApi } from "@/api/calls";
import { handlers } from "@/demo/handlers/alerts";
import { visitPage } from "@/demo/visit";

describe("the page of alerts", () => {
  it("says what to do about what is wrong", async () => {
    await visitPage("/alerts");
    const panel = await screen.findByRole("region", { name: "Firing alerts" });
    expect(await within(panel).findByText(/If it was removed on purpose/)).toBeTruthy();
  });

  it("tells what came of a test", async () => {
    await visitPage("/alerts");
    await userEvent.click(
      await screen.findByRole("button", { name: "Send test notification to ops" }),
    );
    expect(await screen.findByText("Test notification delivered to ops: 200")).toBeTruthy();
    await userEvent.click(screen.getByRole("button", { name: "Send test notification to night" }));
    expect(await screen.findByText("Test notification to night failed")).toBeTruthy();
  });

  it("silences an alert with a reason", async () => {
    const dialog: unknown[] = [];
    await visitPage("/alerts", {
      createSilence: ({ body }) => {
        dialog.push(body);
        return { id: "sil_1", reason: body.reason, createdBy: "ops-oncall" };
      },
    });
    const [first] = await screen.findAllByRole("button", { name: "Silence alert" });
    await userEvent.click(first as HTMLElement);
    await userEvent.type(await screen.findByLabelText("Reason"), "new disks");
    await userEvent.click(
      within(screen.getByRole("dialog")).getByRole("button", { name: "Create silence" }),
    );
    expect(await screen.findByText("Silence created")).toBeTruthy();
    expect(dialog).toEqual([
      { rule: "node-lost", subject: "asia-pacific", for: "2h", reason: "new disks" },
    ]);
  });

  it("silences every rule only when that is chosen", async () => {
    const createSilence = vi.fn(handlers.createSilence);
    await visitPage("/alerts", { createSilence });
    await userEvent.click(await screen.findByRole("button", { name: "Create silence" }));
    await userEvent.type(await screen.findByLabelText("Reason"), "move{Enter}");
    expect(createSilence).not.toHaveBeenCalled();
    await userEvent.selectOptions(screen.getByLabelText("Rule"), "All rules");
    screen.getByText("wcdn alerts silences create --all-rules --for 2h --reason move");
    await userEvent.click(screen.getByRole("button", { name: "Create silence" }));
    await screen.findByText("Silence created");
    expect(createSilence.mock.lastCall?.[0].body).toEqual({
      allRules: true,
      for: "2h",
      reason: "move",
    });
  });

  it("acknowledges expired files", async () => {
    const alert = {
      id: "alr_1",
      rule: "renewing-files-expired",
      severity: "critical",
      summary: "1 file expired although renewal is on",
      value: 1,
      silenced: false,
      told: [],
    };
    await visitPage("/alerts", { listAlerts: () => ({ items: [alert] }) });
    await userEvent.click(await screen.findByRole("button", { name: "Acknowledge expiry" }));
    await screen.findByText(/Expiry acknowledged/);
  });

  it("shows what people wrote as the text that it is", async () => {
    const { container } = await visitPage("/alerts?id=alr_06h9rvqz6zf12zykve91z3yt");
    const panel = await screen.findByRole("region", { name: "Selected alert" });
    expect(within(panel).getByRole("heading", { level: 3 }).textContent).toContain("<img src=x");
    expect(container.querySelector("img")).toBeNull();
  });

  it("describes a rule in words, and saves it with the API's names", async () => {
    const saved: unknown[] = [];
    await visitPage("/alerts", {
      updateRule: (params) => {
        saved.push(params.body);
        return handlers.updateRule?.(params) ?? params.body;
      },
    });
    await screen.findByText("Disk is filling up");
    screen.getByText("Disk usage per edge is forecast to exceed 95 % within 6 hours");
    await userEvent.click(screen.getByRole("button", { name: "Edit rule disk-full-soon" }));
    await userEvent.click(await screen.findByRole("button", { name: "Save rule" }));
    await screen.findByText("Rule disk-full-soon saved");
    expect(saved).toMatchObject([{ figure: "disk", by: "node", for: "6h" }]);
  });
});

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

it.each([
  ["Create rule", "slow-eu", "Threshold", "5"],
  ["Add channel", "ops", "URL", "https://a.example"],
])("%s reports a name that is taken", async (open, name, field, value) => {
  await visitPage("/alerts");
  await screen.findByRole("button", { name: "More actions for ops" });
  await press(open);
  await userEvent.type(await screen.findByLabelText("Name"), name);
  await userEvent.type(screen.getByLabelText(field), value);
  await userEvent.click(screen.getByRole("button", { name: /^Save/ }));
  await screen.findByText(new RegExp(`"${name}" already exists`));
});

it("does not save a rule that changed after its form opened", async () => {
  await visitPage("/alerts");
  await press("Edit rule slow-eu");
  const rule = (await callApi("listRules")).items.find(
    ({ name }) => name === "slow-eu",
  ) as AlertRule;
  const ifMatch = `"r${rule.revision}"`;
  await callApi("updateRule", { id: rule.name, ifMatch, body: { ...rule, bound: 1 } });
  await press("Save rule");
  await screen.findByText(/^Nothing was saved/);
});

it("names the rules that keep a channel from being deleted", async () => {
  const rule = { name: "slow", kind: "threshold", figure: "p95", bound: 1, channels: ["ops"] };
  await visitPage("/alerts", { listRules: () => ({ items: [rule], figures: [] }) });
  await press("More actions for ops");
  await userEvent.click(await screen.findByRole("menuitem", { name: "Delete" }));
  await screen.findByText(/First choose another channel for: slow\./);
  expect(screen.getByRole<HTMLButtonElement>("button", { name: "Delete channel" }).disabled).toBe(
    true,
  );
});
