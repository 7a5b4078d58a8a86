/**
 * Runs before first paint, and before other code reads the URL. Applies the theme, and selects the page skeleton
 * instead of the sign-in skeleton if the user has a key.
 */

import "./api/take-link-key";
import { getSignInLinkKey, isAutoSignInHost } from "./api/link-key";
import { getProviderResponse, takeProviderResponse } from "./api/provider-response";
import { storedKey } from "./api/stored-key";
import { applyTheme } from "./shell/theme";

takeProviderResponse();
applyTheme();

const hasUsableApiKey = getSignInLinkKey() ? isAutoSignInHost() : storedKey() !== undefined;
const isSigningIn = hasUsableApiKey || getProviderResponse() !== undefined;
document.documentElement.classList.toggle("has-key", isSigningIn);
