import { act, fireEvent, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { Unreachable } from "@wcdn/client";
import { expect, it, vi } from "vitest";
import { callApi } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import { setApiFetch, signIn, signOut, storedKey, useSession } from "@/api/session";
import { MockApiError, mockControlPlane } from "@/demo/control-plane";
import { handlers } from "@/demo/handlers/keys";
import { visitPage } from "@/demo/visit";

const OWN_KEY = "4f8k2m9q1r";

/** Returns a promise, and the function that resolves it. */
function createGate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return [opened, open] as const;
}

/** Opens the rotation dialog on a control plane that ends the old secret at once, and responds when told to. */
async function openRotation(id: string) {
  const page = await visitPage(`/keys?id=${id}`);
  const [mayRespond, respond] = createGate();
  let validSecret = "wcdn_demo";
  const rotateKey = vi.fn(async (params: { id: string }) => {
    const rotated = (await handlers.rotateKey?.(params)) as { id: string; key: string };
    if (id === OWN_KEY) validSecret = rotated.key;
    await mayRespond;
    return rotated;
  });
  const accept = mockControlPlane({ rotateKey });
  const rejection = { error: { code: "KEY_INVALID", message: "invalid API key" } };
  setApiFetch(async (url, request) =>
    new Headers(request?.headers).get("x-api-key") === validSecret
      ? accept(url, request)
      : Response.json(rejection, { status: 401 }),
  );
  await act(() => signIn(validSecret));
  await userEvent.click(await screen.findByRole("button", { name: "Rotate key" }));
  await userEvent.selectOptions(await screen.findByLabelText("Grace period"), "None");
  const confirm = screen.getByRole("button", { name: "Rotate key" });
  return { ...page, confirm, rotateKey, respond };
}

const findSecret = () => screen.findByText(/^wcdn_.*demo0secret/);

it("stays signed in and shows the secret when the tab rotates its own key", async () => {
  const { confirm, rotateKey, respond } = await openRotation(OWN_KEY);
  await userEvent.click(confirm);
  await waitFor(() => expect(rotateKey).toHaveBeenCalled());
  const poll = invalidateOperations(["listKeys"]);
  respond();
  const secret = await findSecret();
  await act(() => poll);
  expect(storedKey()).toBe(secret.textContent);
  expect(useSession.getState().key?.id).toBe(OWN_KEY);
});

it("repeats a request that the rotation overtook", async () => {
  const [hasRotated, resolve] = createGate();
  const listKeys = vi.fn(handlers.listKeys).mockImplementationOnce(async () => {
    await hasRotated;
    throw new MockApiError(401, "KEY_INVALID", "invalid API key");
  });
  setApiFetch(mockControlPlane({ listKeys }));
  await signIn("wcdn_demo");
  const { client, credential } = useSession.getState();
  const overtaken = client.call("listKeys");
  await credential?.rotate({ id: OWN_KEY });
  resolve();
  expect((await overtaken).items.length).toBeGreaterThan(0);
  expect(listKeys).toHaveBeenCalledTimes(2);
});

it("asks again with the same idempotency key if the response is lost", async () => {
  const api = mockControlPlane();
  const tokens: (string | null)[] = [];
  setApiFetch(async (url, request) => {
    const response = await api(url, request);
    if (!String(url).endsWith("/rotate")) return response;
    tokens.push(new Headers(request?.headers).get("idempotency-key"));
    if (tokens.length === 1) throw new TypeError("Failed to fetch");
    return response;
  });
  await signIn("wcdn_demo");
  const rotated = await useSession.getState().credential?.rotate({ id: OWN_KEY });
  expect(storedKey()).toBe(rotated?.key);
  expect(tokens).toEqual([expect.stringMatching(/^.{32,128}$/), tokens[0]]);
});

it("gives up during an outage, and recovers the secret after a reload", async () => {
  await visitPage("/keys");
  const api = mockControlPlane();
  const tokens = new Set<string | null>();
  let isDown = true;
  setApiFetch(async (url, request) => {
    const headers = new Headers(request?.headers);
    if (String(url).endsWith("/rotate")) {
      tokens.add(headers.get("idempotency-key"));
      if (isDown) throw new TypeError("Failed to fetch");
    } else if (tokens.size > 0 && headers.get("x-api-key") === "wcdn_demo") {
      return Response.json({ error: { code: "API_KEY_ROTATED" } }, { status: 401 });
    }
    return api(url, request);
  });
  await act(() => signIn("wcdn_demo"));
  await expect(callApi("rotateKey", { id: OWN_KEY })).rejects.toThrow(Unreachable);
  // The rejection of the old secret must not sign the tab out while the outcome is unknown.
  await expect(callApi("listKeys")).rejects.toThrow(Unreachable);
  isDown = false;
  await act(() => signIn("wcdn_demo"));
  expect((await findSecret()).textContent).toBe(storedKey());
  expect(tokens.size).toBe(1);
});

it("rotates once on a double click, and cannot be cancelled while it waits", async () => {
  const { confirm, rotateKey, respond } = await openRotation("80zvfasma4");
  confirm.click();
  // A browser runs microtasks between two clicks, but need not run timers.
  for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
  confirm.click();
  await userEvent.click(screen.getByRole("button", { name: "Cancel" }));
  await userEvent.keyboard("{Escape}");
  screen.getByRole("dialog", { name: "Rotate API key ci-deploy?" });
  respond();
  await findSecret();
  expect(rotateKey).toHaveBeenCalledOnce();
  fireEvent.click(screen.getByRole("button", { name: "I have stored it" }), { detail: 2 });
  await findSecret();
});

it("shows a secret that arrives after a navigation, and keeps it through a sign-out", async () => {
  const { confirm, respond, router } = await openRotation("80zvfasma4");
  await userEvent.click(confirm);
  await act(() => router.navigate({ to: "/settings" }));
  respond();
  await findSecret();
  act(signOut);
  await findSecret();
  expect(window.dispatchEvent(new Event("beforeunload", { cancelable: true }))).toBe(false);
});
