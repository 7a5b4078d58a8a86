/** Requests waiting to start, one per event loop task. */

const pendingFetchStarts: (() => void)[] = [];
let port: MessagePort | undefined;

/** Wraps `fetch` to start each request in its own task, so that a burst of requests does not block user input. */
export const staggeredFetch: typeof fetch = (...request) =>
  new Promise((resolve) => {
    pendingFetchStarts.push(() => resolve(fetch(...request)));
    if (!port) {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => pendingFetchStarts.shift()?.();
      port = port2;
    }
    port.postMessage(undefined);
  });
