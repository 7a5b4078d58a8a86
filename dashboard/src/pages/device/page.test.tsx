import { screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { mockPersonCaller } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

it.each([
  ["Approve login", true, "Login approved"],
  ["Deny login", false, "Login denied"],
])("shows the address and the role before %s", async (name, approve, result) => {
  const approveLogin = vi.fn(() => undefined);
  await visitPage("/device", { getCaller: mockPersonCaller, approveLogin });
  await userEvent.type(screen.getByLabelText("Code"), " bcdf-ghjk{Enter}");
  await screen.findByText("203.0.113.7");
  screen.getByText("acme-developer");
  expect(approveLogin).not.toHaveBeenCalled();
  await userEvent.click(screen.getByRole("button", { name }));
  await screen.findByText(result);
  expect(approveLogin).toHaveBeenCalledExactlyOnceWith({ id: "BCDF-GHJK", body: { approve } });
});

it("ignores a code in the URL, and reports a wrong one", async () => {
  await visitPage("/device?code=BCDF-GHJK", { getCaller: mockPersonCaller });
  const input = screen.getByLabelText<HTMLInputElement>("Code");
  expect(input.value).toBe("");
  await userEvent.type(input, "ZZZZ-ZZZZ{Enter}");
  await screen.findByText("the code is wrong or has expired");
});

it("offers the provider to a user of an API key", async () => {
  await visitPage("/device");
  await screen.findByRole("button", { name: "Sign in with id.example.com" });
  expect(screen.queryByLabelText("Code")).toBeNull();
});
