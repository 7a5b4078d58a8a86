/** Mock audit log with a valid hash chain. Some names contain injection attempts. */

import type { AuditEntry } from "@wcdn/client";
import { computeEntryHash } from "@/pages/audit/chain";
import type { MockHandlers } from "../control-plane";
import { MINUTE_MS, NODE_LOST_AT, NOW } from "../scenario";
import { XSS_TEST_TEXT } from "./keys";

interface MockAuditEntrySpec {
  by: string;
  action: string;
  target: string;
  detail?: Record<string, unknown>;
  outcome?: string;
  count?: number;
  /** Age in minutes. Overrides the regular spacing between entries. */
  ago?: number;
  /** The class, if it is neither an operation by a key nor a system event. */
  kind?: string;
}

const SAMPLE_BLOB_ID = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

const SAMPLE_CHANGE_ID = "chg_06h1m438dp3rqpac6ztgkdt5";
const mockFileId = (index: number) => `fil_${String(index).padStart(24, "0")}`;

const LAST_SEQ = 1_842;
const FIRST_SEQ = 1_543;
const LAST_PRUNED_ENTRY = { seq: FIRST_SEQ - 1, hash: "5d".repeat(32) };

const sampleKeySettings = { scopes: ["cache:purge"], networks: [], perMinute: 0, expiresAtMs: 0 };

/** The most recent entries, newest first. */
const LATEST_ENTRIES: readonly MockAuditEntrySpec[] = [
  {
    by: "ci-deploy",
    action: "purge",
    target: SAMPLE_CHANGE_ID,
    detail: { ids: 3, some: [SAMPLE_BLOB_ID] },
  },
  {
    by: "ops-oncall",
    action: "pin",
    target: SAMPLE_CHANGE_ID,
    detail: { ids: 1, some: [SAMPLE_BLOB_ID] },
  },
  {
    by: "docs-bot",
    action: "file.upload",
    target: mockFileId(101),
    detail: { vault: "docs", name: "handbook.pdf" },
  },
  { by: "", action: "node.lost", target: "asia-pacific-3", ago: (NOW - NODE_LOST_AT) / MINUTE_MS },
  {
    by: "ops-oncall",
    action: "key.update",
    target: "80zvfasma4",
    detail: {
      name: "ci-deploy",
      after: {
        ...sampleKeySettings,
        scopes: ["cache:purge", "cache:preload"],
        networks: ["10.4.0.0/16"],
      },
      before: { ...sampleKeySettings, perMinute: 50 },
    },
  },
  {
    by: "",
    action: "origins",
    target: SAMPLE_CHANGE_ID,
    detail: {
      before: { origins: [{ name: "baltic" }] },
      after: {
        origins: [{ name: "baltic", ejected: true, reason: "returned corrupt data" }],
      },
    },
  },
  {
    by: XSS_TEST_TEXT,
    action: "file.upload",
    target: mockFileId(103),
    detail: { vault: "docs", name: XSS_TEST_TEXT },
  },
  {
    by: "old-laptop",
    action: "pin",
    target: "SCOPE_MISSING",
    outcome: "refused",
    count: 212,
  },
  {
    by: "trust-desk",
    action: "block",
    target: SAMPLE_CHANGE_ID,
    detail: { ids: 1, some: [SAMPLE_BLOB_ID], reason: '<a href="javascript:alert(1)">see</a>' },
  },
  { by: "ops-oncall", action: "key.rotate", target: "80zvfasma4", detail: { name: "ci-deploy" } },
  {
    by: "",
    kind: "authentication",
    action: "key.refused",
    target: "API_KEY_UNKNOWN",
    outcome: "refused",
    count: 3,
  },
  { by: "", action: "file.serve", target: "", detail: { files: 1, some: [SAMPLE_BLOB_ID] } },
  { by: "ops-oncall", action: "link.create", target: "vlt_talks" },
];

const FILLER_ENTRIES: readonly MockAuditEntrySpec[] = [
  {
    by: "ci-deploy",
    action: "purge",
    target: SAMPLE_CHANGE_ID,
    detail: { ids: 1, some: [SAMPLE_BLOB_ID] },
  },
  {
    by: "docs-bot",
    action: "file.upload",
    target: mockFileId(102),
    detail: { vault: "docs", name: "notes.txt" },
  },
  {
    by: "",
    action: "certify",
    target: SAMPLE_CHANGE_ID,
    detail: { ids: 1, files: 1, some: [SAMPLE_BLOB_ID] },
  },
];

/** Builds the log oldest first, as in an export. */
function buildMockAuditLog(): { entries: AuditEntry[]; lines: string[] } {
  const [entries, lines]: [AuditEntry[], string[]] = [[], []];
  let previous = LAST_PRUNED_ENTRY.hash;
  for (let seq = FIRST_SEQ; seq <= LAST_SEQ; seq += 1) {
    const age = LAST_SEQ - seq;
    const spec = LATEST_ENTRIES[age] ?? FILLER_ENTRIES[age % FILLER_ENTRIES.length];
    if (!spec) continue;
    const detail = JSON.stringify(spec.detail ?? {});
    const line = {
      seq,
      atMs: Math.round(NOW - (spec.ago ?? 2 + age * 2) * MINUTE_MS),
      class: spec.kind ?? (spec.by ? "operation" : "system"),
      action: spec.action,
      outcome: spec.outcome ?? "done",
      keyId: spec.by ? "80zvfasma4" : "",
      keyName: spec.by,
      address: spec.by || spec.kind ? "10.4.0.17" : "",
      requestId: spec.by ? `req${seq}k3m5p7r9tvx2ah4d1` : "",
      target: spec.target,
      count: spec.count ?? 1,
    };
    const hash = computeEntryHash({ ...line, previous }, detail);
    lines.push(
      `${JSON.stringify(line).slice(0, -1)},"detail":${detail},"previous":"${previous}","hash":"${hash}"}`,
    );
    const { atMs, ...rest } = line;
    const index = new Date(atMs).toISOString();
    entries.push({ ...rest, at: index, detail: spec.detail ?? {}, previous, hash });
    previous = hash;
  }
  lines.push(
    JSON.stringify({
      head: { seq: LAST_SEQ, atMs: NOW, hash: previous, floor: LAST_PRUNED_ENTRY, issuer: "" },
    }),
  );
  return { entries, lines };
}

let cachedLog: ReturnType<typeof buildMockAuditLog> | undefined;

function getAuditLog() {
  cachedLog ??= buildMockAuditLog();
  return cachedLog;
}

export const handlers: MockHandlers = {
  listAudit: ({ limit, cursor, action, outcome, class: kind, from, until, ...rest }) => {
    const matches = (entry: AuditEntry) =>
      (!action ||
        (action.endsWith(".") ? entry.action.startsWith(action) : entry.action === action)) &&
      (!outcome || entry.outcome === outcome) &&
      (!kind || entry.class === kind) &&
      (!from || (entry.at ?? "") >= from) &&
      (!until || (entry.at ?? "") < until) &&
      (!rest.key || entry.keyName === rest.key || entry.keyId === rest.key) &&
      (!rest.target || entry.target === rest.target) &&
      (!rest.requestId || entry.requestId === rest.requestId) &&
      (!cursor || entry.seq < Number(cursor));
    const found = getAuditLog().entries.filter(matches).reverse();
    const items = found.slice(0, Number(limit ?? 100));
    return { items, next: found.length > items.length ? String(items.at(-1)?.seq) : null };
  },
  exportAudit: () => `${getAuditLog().lines.join("\n")}\n`,
};
