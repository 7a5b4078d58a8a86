import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it } from "vitest";
import { mockCaller } from "@/demo/fixtures";
import { getPageStatusText, visitPage } from "@/demo/visit";

const expectStatus = (text: string) => waitFor(() => expect(getPageStatusText()).toBe(text));
const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

async function confirm(title: string, name: string) {
  const dialog = await screen.findByRole("dialog", { name: title });
  await userEvent.click(within(dialog).getByRole("button", { name }));
}

it("shows a tenant's keys, people, trust rules, usage and limits", async () => {
  await visitPage("/tenants?name=acme");
  await screen.findByText("Traffic this month");
  const panel = within(screen.getByRole("region", { name: "acme" }));
  panel.getByRole("link", { name: "docs-bot" });
  panel.getByText("ann@example.com (acme-developer)");
  expect(panel.getByText("Trust rules").nextSibling?.textContent).toBe("blog");
  panel.getByRole("meter");
  await expectStatus("3 tenants, 1 ambiguous");
});

it("creates and deletes a tenant", async () => {
  await visitPage("/tenants");
  await press("Create tenant");
  await userEvent.type(screen.getByLabelText("Name"), "shop{Enter}");
  await expectStatus("4 tenants, 1 ambiguous");
  await press("Delete tenant");
  await confirm("Delete tenant shop?", "Delete tenant");
  await expectStatus("3 tenants, 1 ambiguous");
  await waitFor(() => expect(screen.queryByRole("region", { name: "shop" })).toBeNull());
});

it("suspends a tenant with a reason, and resumes it", async () => {
  await visitPage("/tenants?name=acme");
  await press("Suspend tenant");
  await screen.findByText(/^An ID keeps working if another public vault has it.*block it\.$/);
  await userEvent.type(screen.getByLabelText("Reason"), "unpaid");
  screen.getByText("wcdn tenants suspend acme --reason unpaid --wait");
  await confirm("Suspend tenant acme?", "Suspend tenant");
  await expectStatus("3 tenants, 1 suspended, 1 ambiguous");
  await screen.findByText("unpaid");
  await press("Resume tenant");
  await confirm("Resume tenant acme?", "Resume tenant");
  await expectStatus("3 tenants, 1 ambiguous");
});

it.each([
  ["ops", /^This is not a tenant/, "backups", "4 tenants, 1 ambiguous"],
  ["media", /^This tenant can access vaults/, "talks", "3 tenants"],
])("explains the state of %s, and adopts its vaults", async (name, explanation, vault, status) => {
  await visitPage(`/tenants?name=${name}`);
  await screen.findByText(explanation);
  await screen.findByRole("link", { name: vault });
  await press("Adopt vaults");
  await screen.findByText(`wcdn tenants create ${name} --adopt`);
  await confirm("Create a tenant", "Create tenant");
  await expectStatus(status);
});

it("shows a tenant neither the operator's actions nor the lists of keys", async () => {
  await visitPage("/tenants?name=acme", { getCaller: () => mockCaller({ owners: ["acme"] }) });
  await screen.findByText("Traffic this month");
  expect(screen.queryByRole("button", { name: /tenant$/ })).toBeNull();
  expect(screen.queryByText("Trust rules")).toBeNull();
});
