/** Requests waiting to start, one per event loop task. */

const waiting: (() => void)[] = [];
let next: MessagePort | undefined;

/** Wraps `fetch` to start each request in its own task, so that a burst of requests does not block user input. */
export const staggeredFetch: typeof fetch = (...request) =>
  new Promise((resolve) => {
    waiting.push(() => resolve(fetch(...request)));
    if (!next) {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = () => waiting.shift()?.();
      next = port2;
    }
    next.postMessage(undefined);
  });
