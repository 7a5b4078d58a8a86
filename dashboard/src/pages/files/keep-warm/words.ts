/** Text of the keep-warm panel and its dialogs. */

import { selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    title: "Keep warm",
    detail: "Edges keep warm files and their names on disk, so that reads do not wait for Walrus.",
    setting: "Kept warm in",
    modes: {
      default: "The network's default",
      off: "No region",
      all: "All regions",
      chosen: "Chosen regions",
    },
    byDefault: (setting: string) => `${setting} (default)`,
    regions: "Regions",
    regionsHint: "Region names, separated by commas.",
    chooseRegions: "Choose regions",
    save: "Save setting",
    saved: "Keep-warm setting saved",
    warmIn: (region: string) => `Warm in ${region}`,
    allowance: {
      label: "Warm allowance",
      used: (used: string, max: string) => `${used} of ${max}`,
      missing: "Nothing is warm until an operator gives this tenant an allowance.",
      open: "Set allowance",
      current: "Current allowance",
      title: (owner: string) => `Warm allowance of ${owner}`,
      hint: "For all of the tenant's vaults and sites. Enter a size such as 50 GiB, 0 or default.",
      save: "Save allowance",
      saved: "Warm allowance saved",
    },
  },
});
