import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { visitPage } from "@/demo/visit";

const ID = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

describe("the page of blocks", () => {
  it("tells of a list what it would do, and leaves out damaged lines only if told to", async () => {
    const dialog = vi.fn();
    const counts = { lines: 2, already: 0, allowed: 0, changes: [] };
    await visitPage("/blocks", {
      listBlocks: () => ({ items: [] }),
      importBlocks: ({ body, ...options }) => {
        dialog(options);
        return {
          ...counts,
          blocked: 1,
          damaged: 1,
          damagedLines: [{ number: 2, text: "<script>", problem: "has no id" }],
          notServed: { hashed: 0, ipfs: 0, ipns: 0 },
        };
      },
    });
    const user = userEvent.setup();
    await user.click(screen.getByRole("button", { name: "Block IDs" }));
    await user.click(screen.getByLabelText(/^IDs or URLs/));
    await user.paste(`${ID} court order\n<script>`);
    await user.click(screen.getByRole("button", { name: "Review blocks" }));
    const confirmation = await screen.findByRole("dialog", { name: "Block 1 ID?" });
    const run = within(confirmation).getByRole<HTMLButtonElement>("button", { name: "Block 1 ID" });
    expect(within(confirmation).getByText("<script>")).toBeTruthy();
    expect(run.disabled).toBe(true);
    await user.click(within(confirmation).getByRole("checkbox", { name: "Skip the invalid line" }));
    await user.click(run);
    await vi.waitFor(() => expect(dialog).toHaveBeenLastCalledWith({ lenient: "true" }));
    expect(dialog.mock.calls[0]).toEqual([{ dryRun: "true", lenient: "true" }]);
  });
});
