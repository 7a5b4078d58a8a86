/** Text of the Tenants page. */

import { plural, selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    list: "Tenants",
    listNoun: "tenants",
    tenantNoun: "this tenant",
    none: "No tenants",
    noneDetail:
      "A tenant is a customer or team that has its own vaults, sites, limits and usage. Its API keys cannot access those of other tenants.",
    name: "Name",
    state: "State",
    sites: "Sites",
    vaults: "Vaults",
    files: "Files",
    size: "Size",
    suspended: "Suspended",
    states: {
      active: "Active",
      api_key: "API key",
      ambiguous: "Ambiguous",
    } as Record<string, string>,
    stateDetails: {
      api_key:
        "This is not a tenant. An unrestricted API key with this name created these vaults for itself. To give them to a tenant, create one with this name and select “Adopt”.",
      ambiguous:
        "This tenant can access vaults that the API key with the same name created for itself. Move any that are not the tenant's with wcdn vaults update VAULT --tenant OTHER. Then confirm the rest by adopting them.",
    } as Record<string, string>,
    details: {
      created: "Created",
      by: (name: string) => `by ${name}`,
      keys: "API keys",
      people: "People",
      trustRules: "Trust rules",
      none: "None",
      more: (count: number) =>
        `${plural(count, "1 more vault or site is", "# more vaults and sites are")} not shown.`,
      vaultsNoun: "the tenant's vaults",
      usageNoun: "the tenant's usage",
      traffic: "Traffic this month",
      cost: "Cost this month",
      limits: "Limits",
      usage: "View usage by vault, and all limits",
    },
    create: {
      open: "Create tenant",
      openAdopt: "Adopt vaults",
      title: "Create a tenant",
      nameHint: "API keys and roles refer to the tenant by this name. It cannot be changed.",
      adopt:
        "Adopt everything that has this name: the vaults of an unrestricted API key, or the usage history and reserved names of a deleted tenant",
      action: "Create tenant",
      done: (name: string) => `Tenant ${name} created`,
    },
    suspend: {
      open: "Suspend tenant",
      title: (name: string) => `Suspend tenant ${name}?`,
      detail:
        "Viewers get HTTP 451 from the tenant's sites, and from the named, signed, blob and S3 URLs of its vaults. This includes sites and vaults that it creates later. Nothing is deleted, and you can resume the tenant at any time.",
      blobUrls:
        'An ID keeps working if another public vault has it. Unless edges have content.only = "own", so do IPFS URLs and blobs that someone else stored first. To stop edges from serving a file at every URL, block it.',
      reason: "Reason",
      reasonHint: "Optional. The tenant can read it.",
      done: (name: string) => `Tenant ${name} suspended`,
      failed: "Could not suspend the tenant",
    },
    resume: {
      open: "Resume tenant",
      title: (name: string) => `Resume tenant ${name}?`,
      detail:
        "Edges serve the tenant's sites and vaults again, except those that have a suspension of their own.",
      done: (name: string) => `Tenant ${name} resumed`,
      failed: "Could not resume the tenant",
    },
    remove: {
      open: "Delete tenant",
      title: (name: string) => `Delete tenant ${name}?`,
      detail:
        "The tenant must have no vaults, sites, API keys, people or trust rules. Its limits are deleted. Its name cannot be used again, unless a new tenant adopts it.",
      done: (name: string) => `Tenant ${name} deleted`,
      failed: "Could not delete the tenant",
    },
    statusText: {
      count: (count: number) => plural(count, "1 tenant", "# tenants"),
      suspended: (count: number) => `${count} suspended`,
      ambiguous: (count: number) => `${count} ambiguous`,
      ambiguousDetail:
        "An ambiguous tenant can access the vaults of an API key with the same name. Open the tenant to review them.",
    },
  },
});
