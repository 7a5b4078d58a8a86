import { render, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { beforeEach, describe, expect, it } from "vitest";
import { getSignInLinkKey, isAutoSignInHost, takeSignInLinkKey } from "@/api/link-key";
import { setApiFetch, signIn, signOut, storedKey, useSession } from "@/api/session";
import { MockApiError, type MockHandlers, mockControlPlane } from "@/demo/control-plane";
import { SignIn } from "./sign-in";

/** What was asked, and by which key. */
let params: string[][];

function response(responses: MockHandlers = {}) {
  const plane = mockControlPlane(responses);
  setApiFetch((input, init) => {
    params.push([String(input), new Headers(init?.headers).get("x-api-key") ?? ""]);
    return plane(input, init);
  });
}

/** Opens a page by a link, in a tab that may have a key. */
async function open(address: string, stored?: string) {
  if (stored) await signIn(stored);
  params = [];
  useSession.setState({ key: undefined });
  window.history.replaceState(null, "", address);
  takeSignInLinkKey();
  render(<SignIn />);
}

const signedIn = () => waitFor(() => expect(useSession.getState().key?.name).toBe("ops-oncall"));

beforeEach(() => {
  signOut();
  params = [];
  response();
});

describe("a link with a key", () => {
  it("has none any more once the page begins, and leads where it led", () => {
    const { length } = window.history;
    window.history.replaceState(null, "", "/nodes?region=eu-west#key=50%25%2Band%23more");
    expect(takeSignInLinkKey()).toBe(true);
    expect(getSignInLinkKey()).toBe("50%+and#more");
    const { pathname, search, hash } = window.location;
    expect([pathname, search, hash]).toEqual(["/nodes", "?region=eu-west", ""]);
    expect(window.history.length).toBe(length);
    expect(takeSignInLinkKey()).toBe(false);
  });

  it("leaves other addresses alone", () => {
    window.history.replaceState(null, "", "/files#monkey=1");
    expect(takeSignInLinkKey()).toBe(false);
    expect(window.location.hash).toBe("#monkey=1");
  });

  it("signs in, and its key takes the place of the one that the tab had", async () => {
    await open("/#key=wcdn_link", "wcdn_kept");
    await signedIn();
    expect(params).toEqual([["/api/v1/sign-in", "wcdn_link"]]);
    expect([storedKey(), getSignInLinkKey()]).toEqual(["wcdn_link", undefined]);
  });

  it("signs in by itself on the machine of whoever opens it alone", () => {
    expect(["localhost", "127.0.0.1", "[::1]"].map(isAutoSignInHost)).toEqual([true, true, true]);
    expect(["cdn.example.com", "127.0.0.1.example.com", "10.0.0.1"].map(isAutoSignInHost)).toEqual([
      false,
      false,
      false,
    ]);
  });

  it("says why it did not sign in, and asks for another key", async () => {
    response({
      signIn: () => {
        throw new MockApiError(401, "API_KEY_REVOKED", "the API key was revoked");
      },
    });
    await open("/#key=wcdn_old", "wcdn_kept");
    await screen.findByText("Could not sign in with the link: the API key was revoked");
    expect([storedKey(), getSignInLinkKey()]).toEqual([undefined, undefined]);
    response();
    await userEvent.type(screen.getByLabelText("API key"), "wcdn_new{Enter}");
    await signedIn();
    expect(params.at(-1)).toEqual(["/api/v1/sign-in", "wcdn_new"]);
  });
});

it("a tab that is loaded anew goes on, which is no sign-in", async () => {
  await open("/", "wcdn_kept");
  await signedIn();
  expect(params).toEqual([["/api/v1/me", "wcdn_kept"]]);
});
