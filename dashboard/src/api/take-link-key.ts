/** Removes the API key from the URL. Imported first, so that no other code sees the key there. */

import { takeSignInLinkKey } from "./link-key";

takeSignInLinkKey();

// If the page is already open, a sign-in link changes only the fragment. Reload to use its key.
window.addEventListener("popstate", () => {
  if (takeSignInLinkKey()) window.location.reload();
});
