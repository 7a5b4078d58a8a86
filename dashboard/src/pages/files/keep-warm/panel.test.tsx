import { screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { callApi } from "@/api/calls";
import { visitPage } from "@/demo/visit";

const PAGE = "/sites?site=blog&tab=settings";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

it("keeps a site warm in chosen regions, and shows why one of them is cold", async () => {
  await visitPage(PAGE);
  await press("Choose regions");
  await userEvent.selectOptions(await screen.findByLabelText("Kept warm in"), "chosen");
  await userEvent.type(screen.getByLabelText("Regions"), "eu-west, mars");
  screen.getByText("wcdn sites update blog --keep-warm=eu-west,mars");
  await press("Save setting");
  const meter = await screen.findByRole("meter", { name: "Warm in eu-west" });
  expect(meter.getAttribute("aria-valuenow")).toBe("100");
  screen.getByText(/has no connected edge/);
});

it.each([
  ["0", 0],
  ["default", null],
])("sends the allowance %s as %s", async (input, bytes) => {
  const setLimits = vi.fn().mockReturnValue({});
  await visitPage(PAGE, { setLimits });
  await press("Set allowance");
  await userEvent.type(await screen.findByLabelText("Warm allowance"), input);
  await screen.findByText("Current allowance");
  await press("Save allowance");
  await waitFor(() => expect(setLimits).toHaveBeenCalledOnce());
  expect(setLimits).toHaveBeenCalledWith({
    ifMatch: '"r1"',
    body: { owner: "acme", warmAllowanceBytes: bytes },
  });
});

it("does not undo a concurrent change to the setting", async () => {
  await visitPage(PAGE);
  await press("Choose regions");
  await userEvent.selectOptions(await screen.findByLabelText("Kept warm in"), "off");
  await callApi("setKeepWarm", { id: "vlt_blog", body: { enabled: true } });
  await press("Save setting");
  await screen.findByText(/^Nothing was saved/);
  expect((await callApi("getKeepWarm", { id: "vlt_blog" })).enabled).toBe(true);
});

it("does not undo a concurrent change to the allowance", async () => {
  await visitPage(PAGE);
  await press("Set allowance");
  await screen.findByText("Current allowance");
  await userEvent.type(screen.getByLabelText("Warm allowance"), "0");
  await callApi("setLimits", { body: { owner: "acme", warmAllowanceBytes: 5 } });
  await press("Save allowance");
  await screen.findByText(/^Nothing was saved/);
  expect((await callApi("getKeepWarm", { id: "vlt_blog" })).allowanceBytes).toBe(5);
});
