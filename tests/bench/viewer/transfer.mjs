// Times HTTP/2 transfers in seconds, each on a new connection. The flow control windows and priorities are Chromium's.
//
// node transfer.mjs HOST CERTIFICATE_FILE
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { serveJobs } from "./jobs.mjs";

const [host, certificate] = process.argv.slice(2);

const TLS_OPTIONS = {
  port: 443,
  servername: host,
  ca: readFileSync(certificate),
  ALPNProtocols: ["h2"],
  // With Node's default groups, some servers ask for another key share, which adds a round trip that browsers avoid.
  ecdhCurve: "X25519",
};

const STREAM_WINDOW = 6 << 20;
const CONNECTION_WINDOW = 15 << 20;
const TIMEOUT_MS = 120_000;

// Each priority is sent in both forms: nginx reads only RFC 7540's, and other servers only RFC 9218's.
const IMAGE = { header: "i", frame: { weight: 147 } };
const URGENT = { header: "u=0", frame: { weight: 256, parent: 0, exclusive: true } };

const now = () => performance.now() / 1000;

/** Downloads a file, and returns when its first and last body bytes arrived. */
function download(session, { path, size }, priority) {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ":path": path, priority: priority.header }, priority.frame);
    let status;
    let firstByte;
    let received = 0;
    stream.on("response", (headers) => {
      status = headers[":status"];
    });
    stream.on("data", (chunk) => {
      firstByte ??= now();
      received += chunk.length;
    });
    stream.on("error", reject);
    stream.on("close", () => {
      if (status === 200 && received === size) resolve({ firstByte, lastByte: now() });
      else reject(new Error(`${path} returned status ${status} and ${received} of ${size} bytes`));
    });
  });
}

/** Times one file from the start of the connection. */
async function alone(session, { file }, started) {
  const { firstByte, lastByte } = await download(session, file, URGENT);
  return { first_byte: firstByte - started, last_byte: lastByte - started };
}

/** Times one file from its request, which is sent `after` seconds into several downloads. */
async function behind(session, { file, downloads, after }) {
  const timed = async () => {
    await sleep(after * 1000);
    const requested = now();
    const { lastByte } = await download(session, file, URGENT);
    return { last_byte: lastByte - requested };
  };
  const background = Promise.all(downloads.map((other) => download(session, other, IMAGE)));
  const urgent = timed();
  // A failed download would free the link, so it fails the measurement.
  return Promise.race([urgent, background.then(() => urgent)]);
}

await serveJobs(async (job) => {
  const started = now();
  const socket = connectTls({ ...TLS_OPTIONS, host: job.address });
  socket.setNoDelay();
  const settings = { initialWindowSize: STREAM_WINDOW, enablePush: false };
  const session = connect(`https://${host}`, { createConnection: () => socket, settings });
  session.on("connect", () => session.setLocalWindowSize(CONNECTION_WINDOW));
  const failed = new Promise((_, reject) => session.on("error", reject));
  const timer = setTimeout(() => session.destroy(new Error("timed out")), TIMEOUT_MS);
  try {
    return await Promise.race([failed, (job.downloads ? behind : alone)(session, job, started)]);
  } finally {
    clearTimeout(timer);
    session.destroy();
  }
});
