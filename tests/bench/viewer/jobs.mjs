// The Node.js side of `Client` in programs.py: one line of JSON for each job, and one for each reply.
import { createInterface } from "node:readline";

/** Runs `handle` for each job until standard input ends. */
export async function serveJobs(handle) {
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      console.log(JSON.stringify({ result: (await handle(JSON.parse(line))) ?? null }));
    } catch (error) {
      console.log(JSON.stringify({ error: String(error) }));
    }
  }
}
