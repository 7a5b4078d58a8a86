/** Stubs for browser APIs that jsdom lacks. */

import { cleanup, configure, getConfig, prettyDOM } from "@testing-library/react";
import { afterEach, vi } from "vitest";

// Simulates the widest viewport, with no user preferences.
vi.stubGlobal("matchMedia", (query: string) => ({
  matches: query.startsWith("(min-width"),
  addEventListener() {},
  removeEventListener() {},
}));
vi.stubGlobal("scrollTo", () => {});
// jsdom has no layout, and a virtual list would render any number of zero-height rows.
Object.defineProperty(HTMLElement.prototype, "offsetHeight", { get: () => 33 });
// Charts draw on a no-op canvas context.
const canvasContext = new Proxy({}, { get: () => () => ({ width: 0 }), set: () => true });
HTMLCanvasElement.prototype.getContext = () => canvasContext as never;
vi.stubGlobal(
  "ResizeObserver",
  class {
    observe() {}
    unobserve() {}
    disconnect() {}
  },
);

// Allow for slow test hosts.
configure({ asyncUtilTimeout: 15_000 });

// By default, every failed attempt of `findBy…` or `waitFor` prints the whole DOM into an error that it then discards.
configure({
  getElementError(message, container) {
    const isPolling = Reflect.get(getConfig(), "_disableExpensiveErrorDiagnostics") === true;
    return new Error(isPolling ? `${message}` : `${message}\n\n${prettyDOM(container)}`);
  },
});

afterEach(() => {
  cleanup();
  sessionStorage.clear();
  localStorage.clear();
});
