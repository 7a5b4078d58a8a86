/** A simplified review for the demo. The control plane recognizes many more risks. */

import type { Review, Risk } from "@wcdn/client";

/** Builds a risk that `accept` must name. */
export function mockRisk(kind: string, subject: string, message: string): Risk {
  return { kind, subject, message, field: "accept", value: kind };
}

/** Flags a few well-known secrets and `_worker.js`, and skips `Thumbs.db`. */
export function mockReview(paths: readonly string[], otherRisks: readonly Risk[] = []) {
  const secrets = paths.flatMap(
    (path) => /^(.*\/)?(\.git\/|\.ssh\/|(\.env|id_rsa|_worker\.js)$)/.exec(path)?.[0] ?? [],
  );
  const risks = [...new Set(secrets)].map((path): Risk => {
    const isCode = path.endsWith(".js");
    const kind = isCode ? "private-file" : "sensitive-file";
    const message = `sensitive: ${path} (${isCode ? "server code" : "credentials"})`;
    return { kind, subject: path, message, field: "allow", value: path };
  });
  const skipped = paths.filter((path) => path.endsWith("Thumbs.db"));
  const review: Review = {
    risks: [...otherRisks, ...risks],
    accepted: [],
    skipped,
    hints: [],
    encrypted: false,
  };
  return { review, warnings: skipped.map((path) => `skipped system or excluded files: ${path}`) };
}
