import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it } from "vitest";
import { getPageStatusText, visitPage } from "@/demo/visit";

describe("the page of origins", () => {
  it("opens the one that is ejected, and returns it", async () => {
    await visitPage("/origins");
    const panel = await screen.findByRole("region", { name: "baltic" });
    await userEvent.click(within(panel).getByRole("button", { name: "Restore" }));
    expect(await screen.findByText("baltic restored")).toBeTruthy();
    await waitFor(() => expect(getPageStatusText()).toBe("9 origins available"));
  });

  it("ejects a publisher, and says why", async () => {
    await visitPage("/origins?name=harbour");
    const panel = await screen.findByRole("region", { name: "harbour" });
    await userEvent.click(within(panel).getByRole("button", { name: "Eject" }));
    await userEvent.type(await screen.findByLabelText("Reason"), "it moves{Enter}");
    expect(await screen.findByText("harbour ejected")).toBeTruthy();
    await waitFor(() => expect(within(panel).getByText("it moves")).toBeTruthy());
  });

  it("shows what an origin says as the text that it is", async () => {
    const { container } = await visitPage("/origins?name=sierra");
    await screen.findByRole("region", { name: "sierra" });
    expect(screen.getAllByText(/<script>alert\('wcdn'\)/).length).toBeGreaterThan(0);
    expect(container.querySelector("script")).toBeNull();
  });

  it("says so if a name leads to none", async () => {
    await visitPage("/origins?name=%3Cb%3Enone");
    expect(await screen.findByText("Origin <b>none not found")).toBeTruthy();
  });
});
