import { render, screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { Toasts, toast } from "./toast";

it("what is said before toasts are loaded is shown once they are", async () => {
  toast.error("The pin was not set", new Error("us-west has no room"));
  render(<Toasts />);
  await screen.findByText("us-west has no room");
  const undo = vi.fn();
  toast.success("Link copied", { label: "Undo", run: undo });
  await userEvent.click(await screen.findByRole("button", { name: "Undo" }));
  expect(undo).toHaveBeenCalledOnce();
  expect(screen.getAllByText("The pin was not set").length).toBeGreaterThan(0);
});
