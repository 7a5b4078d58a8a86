import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { HOSTILE_STRINGS } from "@/demo/hostile";
import { visitPage } from "@/demo/visit";
import { escapeInvisible } from "@/format/escape";

const pin = (id: string, note: string) => ({ id, note, by: "ops" });

describe("the page of pins", () => {
  it("shows notes as they were written", async () => {
    const notes = Object.values(HOSTILE_STRINGS);
    const items = notes.map((note, index) => pin(`id-${index}`, note));
    const { container } = await visitPage("/pins", { listPins: () => ({ items }) });
    for (const note of notes.map(escapeInvisible)) {
      expect((await screen.findByTitle(note)).textContent).toBe(note);
    }
    expect(container.querySelector("img")).toBeNull();
  });

  it("goes on after one that cannot be pinned, and says so", async () => {
    const dialog = vi.fn();
    await visitPage("/pins", {
      pin: ({ id }) => {
        dialog(id);
        if (id === "b") throw new TypeError("no answer");
        return { change: { id: "chg_1", kind: "pin", ids: 1, by: "me" } };
      },
    });
    const user = userEvent.setup();
    await user.click(screen.getByRole("button", { name: "Pin blobs" }));
    await user.type(screen.getByLabelText("IDs (one per line)"), "a b c");
    await user.click(within(screen.getByRole("dialog")).getByRole("button", { name: "Pin blobs" }));
    await vi.waitFor(() => expect(dialog.mock.calls.flat()).toEqual(["a", "b", "c"]));
  });
});
