/** Limits name lookups, so that scrolling a long list cannot use up the API key's rate limit. */

const WINDOW_MS = 60_000;
/** Default of `limits.key_per_minute`. */
const DEFAULT_RATE_LIMIT = 1_000;
const SHARE_OF_RATE_LIMIT = 0.2;

export class LookupBudget {
  private readonly limit: number;
  private sentAt: number[] = [];
  private pausedUntil = 0;

  constructor(perMinute: number | null | undefined) {
    const rateLimit = Math.min(perMinute || DEFAULT_RATE_LIMIT, DEFAULT_RATE_LIMIT);
    this.limit = Math.floor(rateLimit * SHARE_OF_RATE_LIMIT);
  }

  /** Counts one lookup, or returns false if it must wait. */
  tryAcquire(now = Date.now()): boolean {
    this.sentAt = this.sentAt.filter((at) => now - at < WINDOW_MS);
    if (now < this.pausedUntil || this.sentAt.length >= this.limit) return false;
    this.sentAt.push(now);
    return true;
  }

  /** Stops lookups for a minute, after a 429 response. */
  pause(now = Date.now()): void {
    this.pausedUntil = now + WINDOW_MS;
  }
}
