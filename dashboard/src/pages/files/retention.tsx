/** How long a vault's files are stored on Walrus, in days and in epochs. */

import { words } from "./words";

// The API reports neither the network's epoch length nor the configured default.
const MAINNET_EPOCH_DAYS = 14;
const TESTNET_EPOCH_DAYS = 1;
/** The default of the control plane's `storing.epochs`. */
const DEFAULT_EPOCHS = 26;

/** Shows the server's default if `epochs` is not set. */
export function Retention({ epochs }: { epochs: number | null | undefined }) {
  const count = epochs || DEFAULT_EPOCHS;
  const period = words.retention(count * MAINNET_EPOCH_DAYS, count * TESTNET_EPOCH_DAYS, count);
  return epochs ? period : words.defaultRetention(period);
}
