import { screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

it("sends only the changed delivery settings to a site's vault", async () => {
  const updateVault = vi.fn().mockReturnValue({});
  await visitPage("/sites?site=blog&tab=settings", { updateVault });
  await press("Configure delivery");
  await userEvent.type(await screen.findByLabelText("Allowed referrers"), "a.test, *.b.test");
  expect(screen.queryByLabelText(/^Return an error instead/)).toBeNull();
  await userEvent.click(screen.getByLabelText(/^Resize images/));
  // Resizing brings strict images with it, so only turning them off has to be sent.
  await userEvent.click(screen.getByRole("checkbox", { name: /^Return an error/, checked: true }));
  await press("Save delivery settings");
  await waitFor(() => expect(updateVault).toHaveBeenCalledOnce());
  const body = {
    resizeImages: true,
    strictImages: false,
    allowedReferrers: ["a.test", "*.b.test"],
  };
  expect(updateVault).toHaveBeenCalledWith(expect.objectContaining({ id: "vlt_blog", body }));
});
