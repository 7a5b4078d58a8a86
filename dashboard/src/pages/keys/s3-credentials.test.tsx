import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { Me } from "@wcdn/client";
import { expect, it, vi } from "vitest";
import { queryClient } from "@/api/queries";
import { MockApiError } from "@/demo/control-plane";
import { handlers as overview } from "@/demo/handlers/overview";
import { visitPage } from "@/demo/visit";

const credentials = {
  accessKeyId: "80zvfasma4",
  secretAccessKey: "example-secret",
  endpoint: "https://s3.example.com",
  region: "auto",
};

async function openDialog() {
  await userEvent.click(await screen.findByRole("button", { name: "S3 credentials" }));
  return within(await screen.findByRole("dialog", { name: /^S3 credentials for / }));
}

it("reads the credentials on request, copies them, and forgets them on close", async () => {
  const user = userEvent.setup();
  const getS3Credentials = vi.fn(() => credentials);
  await visitPage("/keys?id=80zvfasma4", { getS3Credentials });
  await screen.findByRole("button", { name: "S3 credentials" });
  expect(getS3Credentials).not.toHaveBeenCalled();
  const dialog = await openDialog();
  await user.click(await dialog.findByRole("button", { name: "Copy secret access key" }));
  expect(await navigator.clipboard.readText()).toBe("example-secret");
  await user.click(dialog.getByRole("button", { name: /^Copy settings for rclone/ }));
  expect(await navigator.clipboard.readText()).toContain(
    "env_auth = false\naccess_key_id = 80zvfasma4\nsecret_access_key = example-secret\n",
  );
  await user.click(dialog.getByRole("button", { name: "Close" }));
  const cached = () => queryClient.getQueriesData({ queryKey: ["getS3Credentials"] });
  await waitFor(() => expect(cached()).toEqual([]));
  expect(getS3Credentials).toHaveBeenCalledTimes(1);
});

it("shows a key without keys:admin its own credentials in the settings", async () => {
  const me = (overview.getCaller?.({}) ?? {}) as Me;
  const getCaller = () => ({ ...me, key: me.key ? { ...me.key, scopes: ["files:read"] } : null });
  await visitPage("/settings", { getCaller });
  await (await openDialog()).findByRole("button", { name: "Copy secret access key" });
});

it("explains why there are no credentials", async () => {
  await visitPage("/settings", {
    getS3Credentials: () => {
      throw new MockApiError(409, "S3_DISABLED", "the S3 API is disabled");
    },
  });
  await (await openDialog()).findByText(/the S3 API is disabled/);
});
