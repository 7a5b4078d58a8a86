import { describe, expect, it } from "vitest";
import { buildRequest, Client } from "./client.js";
import { ApiError, Unreachable } from "./errors.js";

const mockClient = (respond: () => Response | Promise<Response>) => {
  const requests: Request[] = [];
  const client = new Client({
    url: "https://control.example.com/",
    key: "wcdn_x",
    fetch: async (url, init) => {
      requests.push(new Request(url, init));
      return respond();
    },
  });
  return { client, requests };
};

describe("a call", () => {
  it("puts each parameter in the path, query, headers or body", () => {
    const params = {
      id: "a/b",
      force: true,
      region: undefined,
      ifMatch: '"r1"',
      body: { note: "x" },
    };
    const { url, headers, body } = buildRequest("/pins/{id}", params);
    expect(url).toBe("/pins/a%2Fb?force=true");
    expect(Object.fromEntries(headers)).toEqual({
      "content-type": "application/json",
      "if-match": '"r1"',
    });
    expect(body).toBe('{"note":"x"}');
  });

  it.each([undefined, null, "", ".", ".."])("rejects the path parameter %j", (deploy) => {
    const build = () => buildRequest("/sites/{site}/deploys/{deploy}", { site: "blog", deploy });
    expect(build).toThrow(/^deploy is /);
  });

  it("sends the API key and returns the response body", async () => {
    const { client, requests } = mockClient(() =>
      Response.json({ status: "serving", version: "1" }),
    );
    expect(await client.call("health")).toEqual({ status: "serving", version: "1" });
    expect(requests[0]?.url).toBe("https://control.example.com/api/v1/health");
    expect(requests[0]?.headers.get("x-api-key")).toBe("wcdn_x");
  });

  it("reports the error code and request ID", async () => {
    const error = { code: "RATE_LIMITED", message: "slower", requestId: "abc" };
    const options = { status: 429, headers: { "retry-after": "7" } };
    const { client } = mockClient(() => Response.json({ detail: "slower", error }, options));
    const rejection = await client.call("listNodes").catch((it: unknown) => it);
    expect(rejection).toBeInstanceOf(ApiError);
    expect(rejection).toMatchObject({ code: "RATE_LIMITED", requestId: "abc", retryAfter: 7 });
  });

  it("keeps the deprecated method names", async () => {
    const { client } = mockClient(() => new Response("a,b"));
    expect(await (await client.ask("getUsage")).text()).toBe("a,b");
    expect((await ApiError.of(new Response(null, { status: 502 }))).code).toBe("HTTP_502");
  });

  it("reports a proxy's error page by its HTTP status", async () => {
    const { client } = mockClient(() => new Response("<html>", { status: 502 }));
    await expect(client.call("listNodes")).rejects.toMatchObject({ code: "HTTP_502" });
  });

  it("throws Unreachable on a network error, unless aborted", async () => {
    const { client } = mockClient(() => Promise.reject(new TypeError("fetch failed")));
    await expect(client.call("listNodes")).rejects.toBeInstanceOf(Unreachable);
    const signal = AbortSignal.abort(new Error("left"));
    await expect(client.call("listNodes", {}, { signal })).rejects.not.toBeInstanceOf(Unreachable);
  });
});
