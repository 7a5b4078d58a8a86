import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { mockPersonCaller, mockSession } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/team";
import { getPageStatusText, visitPage } from "@/demo/visit";

const expectStatus = (text: string) => waitFor(() => expect(getPageStatusText()).toBe(text));
const press = async (name: string | RegExp) =>
  userEvent.click(await screen.findByRole("button", { name }));
const findDialog = async (name: string | RegExp) =>
  within(await screen.findByRole("dialog", { name }));

it("lists the impact before it offboards a person, and restores them", async () => {
  const offboardPerson = vi.fn(handlers.offboardPerson);
  await visitPage("/team?person=per_ann", { offboardPerson });
  await expectStatus("2 people, 3 sessions, 1 trust rule");
  await press("Offboard person");
  const dialog = await findDialog("Offboard ann@example.com?");
  await dialog.findByRole("list", { name: "Stops with their access" });
  dialog.getByText(/^The audit log starts at/);
  await userEvent.type(dialog.getByLabelText("Reason"), "left{Tab}");
  await userEvent.click(dialog.getByRole("button", { name: "Offboard person" }));
  await expectStatus("1 person, 1 session, 1 trust rule");
  expect(offboardPerson).toHaveBeenCalledExactlyOnceWith({
    id: "per_ann",
    body: { reason: "left" },
  });

  await waitFor(() => expect(screen.queryByText("Offboard ann@example.com?")).toBeNull());
  expect(screen.getByRole("list", { name: /^Stays valid/ }).textContent).toContain(
    "blog.example.org",
  );
  await press("Restore person");
  const restore = await findDialog("Restore ann@example.com?");
  await userEvent.click(restore.getByRole("button", { name: "Restore person" }));
  await expectStatus("2 people, 1 session, 1 trust rule");
});

it("revokes a session", async () => {
  await visitPage("/team");
  await press(/^Revoke the CLI session of ann/);
  await screen.findByText("wcdn team sessions delete ses_cli");
  await press("Revoke session");
  await expectStatus("2 people, 2 sessions, 1 trust rule");
});

it("deletes a trust rule, and points to the CLI for a new one", async () => {
  await visitPage("/team");
  await screen.findByText("repository_id=74");
  screen.getByText(/^wcdn team trust create NAME/);
  await press("Delete trust rule blog");
  await press("Delete trust rule");
  await expectStatus("2 people, 2 sessions, 0 trust rules");
});

it("shows only their own sessions to a person who may not manage keys", async () => {
  await visitPage("/team", {
    getCaller: mockPersonCaller,
    listSessions: () => ({ items: [mockSession()] }),
  });
  await expectStatus("1 session");
  screen.getByRole("link", { name: "Team" });
  within(screen.getByRole("region", { name: "Your sessions" })).getByText("Current session");
  expect(screen.queryByRole("region", { name: /People|Trust rules/ })).toBeNull();
  await press(/^Revoke the Dashboard session/);
  await press("Revoke session");
  await screen.findByLabelText("API key");
});

it("shows a person's name as text", async () => {
  const { container } = await visitPage("/team?person=per_eve");
  expect(await screen.findAllByText(/<img src=x/)).toHaveLength(2);
  expect(container.querySelector("img")).toBeNull();
});
