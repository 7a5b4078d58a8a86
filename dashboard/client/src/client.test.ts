import { describe, expect, it } from "vitest";
import { Client, placed } from "./client.js";
import { ApiError, Unreachable } from "./errors.js";

const answering = (answer: () => Response | Promise<Response>) => {
  const asked: Request[] = [];
  const client = new Client({
    url: "https://control.example.com/",
    key: "wcdn_x",
    fetch: async (url, init) => {
      asked.push(new Request(url, init));
      return answer();
    },
  });
  return { client, asked };
};

describe("a call", () => {
  it("puts each parameter in the path, query, headers or body", () => {
    const takes = {
      id: "a/b",
      force: true,
      region: undefined,
      ifMatch: '"r1"',
      body: { note: "x" },
    };
    const { url, headers, body } = placed("/pins/{id}", takes);
    expect(url).toBe("/pins/a%2Fb?force=true");
    expect(Object.fromEntries(headers)).toEqual({
      "content-type": "application/json",
      "if-match": '"r1"',
    });
    expect(body).toBe('{"note":"x"}');
  });

  it("sends the API key and returns the response body", async () => {
    const { client, asked } = answering(() => Response.json({ status: "serving", version: "1" }));
    expect(await client.call("health")).toEqual({ status: "serving", version: "1" });
    expect(asked[0]?.url).toBe("https://control.example.com/api/v1/health");
    expect(asked[0]?.headers.get("x-api-key")).toBe("wcdn_x");
  });

  it("reports the error code and request ID", async () => {
    const error = { code: "RATE_LIMITED", message: "slower", requestId: "abc" };
    const options = { status: 429, headers: { "retry-after": "7" } };
    const { client } = answering(() => Response.json({ detail: "slower", error }, options));
    const refused = await client.call("listNodes").catch((it: unknown) => it);
    expect(refused).toBeInstanceOf(ApiError);
    expect(refused).toMatchObject({ code: "RATE_LIMITED", requestId: "abc", retryAfter: 7 });
  });

  it("keeps the deprecated method names", async () => {
    const { client } = answering(() => new Response("a,b"));
    expect(await (await client.ask("getUsage")).text()).toBe("a,b");
    expect((await ApiError.of(new Response(null, { status: 502 }))).code).toBe("HTTP_502");
  });

  it("reports a proxy's error page by its HTTP status", async () => {
    const { client } = answering(() => new Response("<html>", { status: 502 }));
    await expect(client.call("listNodes")).rejects.toMatchObject({ code: "HTTP_502" });
  });

  it("throws Unreachable on a network error, unless aborted", async () => {
    const { client } = answering(() => Promise.reject(new TypeError("fetch failed")));
    await expect(client.call("listNodes")).rejects.toBeInstanceOf(Unreachable);
    const signal = AbortSignal.abort(new Error("left"));
    await expect(client.call("listNodes", {}, { signal })).rejects.not.toBeInstanceOf(Unreachable);
  });
});
