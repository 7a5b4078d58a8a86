/**
 * Runs before first paint, and before other code reads the URL. Applies the theme, and selects the page skeleton
 * instead of the sign-in skeleton if the user has a key.
 */

import "./api/take-link-key";
import { isTrustedHost, linkKey } from "./api/link-key";
import { storedKey } from "./api/stored-key";
import { applyTheme } from "./shell/theme";

applyTheme();

const hasKey = linkKey() ? isTrustedHost() : storedKey() !== undefined;
document.documentElement.classList.toggle("has-key", hasKey);
