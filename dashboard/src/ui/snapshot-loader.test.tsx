import { act, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { callApi } from "@/api/calls";
import { queryClient } from "@/api/queries";
import { setApiFetch, signIn } from "@/api/session";
import { fetchSnapshot } from "@/api/snapshot";
import { mockControlPlane } from "@/demo/control-plane";
import { mockFile } from "@/demo/fixtures";
import { handlers as files } from "@/demo/handlers/files";
import { handlers as keys } from "@/demo/handlers/keys";
import { visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

const fileId = mockFile(1, "", 0).id;
const vaultForm = {
  path: "/files?vault=releases",
  operation: "updateVault",
  change: () => files.updateVault?.({ id: "releases", ifMatch: "*", body: { access: "private" } }),
} as const;
const FORMS = [
  {
    ...vaultForm,
    open: "Edit vault",
    field: "Storage quota (GiB)",
    text: "1",
    save: "Save changes",
    body: { maxBytes: 2 ** 30 },
  },
  {
    ...vaultForm,
    open: "Configure delivery",
    field: "Allowed referrers",
    text: "a.test",
    save: "Save delivery settings",
    body: { allowedReferrers: ["a.test"] },
  },
  {
    path: `/files?vault=releases&id=${fileId}`,
    operation: "updateFile",
    change: () => files.updateFile?.({ id: fileId, ifMatch: "*", body: { tags: ["new"] } }),
    open: "Edit file",
    field: "Name",
    text: "b.md",
    save: "Save changes",
    body: { name: "b.md" },
  },
  {
    path: "/keys?id=80zvfasma4",
    operation: "updateKey",
    change: () => keys.updateKey?.({ id: "80zvfasma4", ifMatch: "*", body: { owners: ["acme"] } }),
    open: "Edit key",
    field: /^Rate limit/,
    text: "5",
    save: "Save key",
    body: { perMinute: 5 },
  },
] as const;

it.each(FORMS)(
  "$open saves only its edits, and only over the version that it showed",
  async (form) => {
    const update = vi.fn({ ...files, ...keys }[form.operation] as (params: object) => never);
    await visitPage(form.path, { [form.operation]: update });
    const edit = async () => {
      await press(form.open);
      const input = await screen.findByLabelText(form.field);
      await userEvent.clear(input);
      await userEvent.type(input, form.text);
    };
    await edit();
    await form.change();
    await act(() => queryClient.invalidateQueries());
    await press(form.save);
    await screen.findByText(/^Nothing was saved, because these settings changed/);
    expect(update).not.toHaveBeenCalled();

    await press("Cancel");
    await edit();
    await press(form.save);
    await waitFor(() => expect(update).toHaveBeenCalledOnce());
    expect(update).toHaveBeenCalledWith(expect.objectContaining({ body: form.body }));
  },
);

it.each(['"r7"', 'W/"r7"', '"r7-gzip"'])("recovers the version from the ETag %s", async (etag) => {
  const api = mockControlPlane();
  setApiFetch(
    async (...request) => new Response((await api(...request)).body, { headers: { etag } }),
  );
  await signIn("wcdn_demo");
  const resource = await callApi("getVault", { id: "talks" });
  expect(await fetchSnapshot("getVault", "talks")).toEqual({ resource, ifMatch: '"r7"' });
});
