import { render, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { StrictMode } from "react";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { browser } from "@/api/provider";
import {
  getProviderResponse,
  storeSignInAttempt,
  takeProviderResponse,
} from "@/api/provider-response";
import { setApiFetch, signOut, storedKey, useSession } from "@/api/session";
import { storeKey } from "@/api/stored-key";
import { MockApiError, type MockHandlers, mockControlPlane } from "@/demo/control-plane";
import { mockPersonCaller } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/sign-in";
import { visitPage } from "@/demo/visit";
import { SignIn } from "./sign-in";

const PROVIDER_BUTTON = "Sign in with id.example.com";
const CALLBACK = "/sign-in?code=abc&state=xyz";
const SESSION_ENDED = "Your session has expired or was revoked. Sign in again.";

/** Simulates a page load. */
function load(url: string, overrides: MockHandlers = {}) {
  setApiFetch(mockControlPlane(overrides));
  window.history.replaceState(null, "", url);
  takeProviderResponse();
  return render(<SignIn />, { wrapper: StrictMode });
}

const reject = (status: number, code: string, message: string) => () => {
  throw new MockApiError(status, code, message);
};
const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));
const expectStoredKey = (secret: string) => waitFor(() => expect(storedKey()).toBe(secret));

beforeEach(() => {
  signOut();
  useSession.setState({ hasSessionEnded: false });
  vi.spyOn(browser, "open").mockImplementation(() => {});
});

afterEach(() => {
  vi.restoreAllMocks();
  window.history.replaceState(null, "", "/");
});

describe("signing in with the provider", () => {
  it("redeems the code once, and returns to the page where it started", async () => {
    const start = load("/device?region=eu-west");
    await press(PROVIDER_BUTTON);
    await waitFor(() => expect(browser.open).toHaveBeenCalledOnce());
    start.unmount();

    storeKey("wcdn_previous");
    const finishSignIn = vi.fn(handlers.finishSignIn);
    load(CALLBACK, { finishSignIn });
    expect(location.pathname + location.search).toBe("/device?region=eu-west");
    await expectStoredKey("demo-token");
    expect(finishSignIn.mock.calls).toEqual([
      [{ body: { secret: "demo-secret", code: "abc", state: "xyz" } }],
    ]);
    expect(getProviderResponse()).toBeUndefined();
  });

  it("restarts with the role that the person chooses", async () => {
    storeSignInAttempt({ secret: "first", returnPath: "/sites" });
    const choice = load(CALLBACK, { finishSignIn: () => ({ token: null, roles: ["web", "ops"] }) });
    await press("ops");
    await waitFor(() => expect(browser.open).toHaveBeenCalledOnce());
    choice.unmount();

    const finishSignIn = vi.fn(handlers.finishSignIn);
    load(CALLBACK, { finishSignIn });
    await expectStoredKey("demo-token");
    expect(finishSignIn.mock.calls[0]?.[0].body).toMatchObject({
      secret: "demo-secret",
      role: "ops",
    });
    expect(location.pathname).toBe("/sites");
  });

  it.each([
    [CALLBACK, /cannot sign in: no role matches/],
    ["/sign-in?error=access_denied&error_description=<b>no</b>", /access_denied: <b>no<\/b>/],
  ])("shows the refusal of %s as text", async (url, message) => {
    storeSignInAttempt({ secret: "secret", returnPath: "/" });
    load(url, { finishSignIn: reject(403, "NO_ROLE", "cannot sign in: no role matches") });
    await screen.findByText(message);
    await screen.findByRole("button", { name: PROVIDER_BUTTON });
    expect([storedKey(), location.search]).toEqual([undefined, ""]);
  });

  it("ignores the response to a sign-in that this tab did not start", async () => {
    load("/sign-in?error=call+this+number");
    await screen.findByText(/not started in this browser tab/);
    expect(screen.queryByText(/call this number/)).toBeNull();
  });

  it("links to the configured origin from any other", async () => {
    const options = { provider: "id.example.com", dashboardUrl: "https://control.example.com/" };
    load("/device", { getSignInOptions: () => options });
    const link = await screen.findByRole("link", { name: PROVIDER_BUTTON });
    expect(link.getAttribute("href")).toBe("https://control.example.com/device");
  });

  it.each(["getSignInOptions", "startSignIn"])("accepts an API key if %s fails", async (name) => {
    load("/", { [name]: reject(503, "PROVIDER_UNAVAILABLE", "the provider is down") });
    if (name === "startSignIn") {
      await press(PROVIDER_BUTTON);
      await screen.findByText(/the provider is down/);
    }
    await userEvent.type(screen.getByLabelText("API key"), "wcdn_key{Enter}");
    await expectStoredKey("wcdn_key");
  });
});

describe("a session", () => {
  const ended = reject(401, "SESSION_ENDED", "the session has ended");

  it("is shown with its person and expiry, and is revoked on sign-out", async () => {
    const revokeSession = vi.fn(() => undefined);
    await visitPage("/device", { getCaller: mockPersonCaller, revokeSession });
    const { textContent } = screen.getByRole("navigation", { name: "Main" });
    expect(textContent).toMatch(/ann@example.com \(acme-developer\).*Session expires in/);
    await press("Sign out");
    await screen.findByLabelText("API key");
    expect(revokeSession).toHaveBeenCalledExactlyOnceWith({ id: "current" });
    expect(screen.queryByText(SESSION_ENDED)).toBeNull();
  });

  it("leads to the sign-in form when it ends", async () => {
    await visitPage("/device", { getCaller: mockPersonCaller, getLogin: ended });
    await userEvent.type(screen.getByLabelText("Code"), "BCDF-GHJK{Enter}");
    await screen.findByText(SESSION_ENDED);
    expect(storedKey()).toBeUndefined();
  });

  it("is reported as ended after a reload", async () => {
    storeKey("old-token");
    load("/", { getCaller: ended });
    await screen.findByText(SESSION_ENDED);
  });
});
