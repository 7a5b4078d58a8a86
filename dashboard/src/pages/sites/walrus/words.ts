/** Text of the Walrus Sites section of the Sites page. */

import { plural, selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    title: "Walrus Sites",
    note: (domain: string) => `Served at NAME.${domain}`,
    disabled: "Walrus Sites are disabled",
    disabledDetail:
      "To serve sites that were published on Sui with site-builder, set walrus_sites.domain in the control plane's configuration.",
    none: "No Walrus Sites yet",
    noMatches: "No matching Walrus Sites",
    noneDetail:
      "A site is listed after its first request. You can also add one by SuiNS name or object ID.",
    site: "Site",
    objectId: "Object ID",
    ownerName: "Name set by owner",
    suinsNames: "SuiNS names",
    version: "Version",
    files: "Files",
    size: "Size",
    expires: "Expires",
    updated: "Last updated",
    expired: "Expired",
    expiredDetail: "A blob of this site has expired. Only the site's owner can store it again.",
    ignored: (count: number) =>
      `${plural(count, "1 file, route or redirect is", "# files, routes or redirects are")} ignored: invalid or over a limit.`,
    unlisted: "Custom domains of objects that are not listed:",
    unlistedDetail:
      "This object is not in the list of Walrus Sites. It may point to another site, or it may no longer be served.",
    kind: "Walrus Site",
    unnamed: "Unnamed site",
    noSuinsName: "No SuiNS name",
    details: "Details",
    add: {
      label: "SuiNS name or object ID",
      placeholder: "docs.sui or 0x…",
      action: "Add site",
      pending: "Adding",
      done: "Walrus Site added",
    },
    refresh: {
      action: "Refresh",
      pending: "Refreshing",
      done: (version: number) => `Refreshed: the site is at version ${version}`,
      notUpdated: "The latest version of the site is not served",
      failed: "Could not refresh the site",
    },
    preload: {
      action: "Preload",
      started: "Preload started",
      failed: "Could not preload the site",
    },
  },
});
