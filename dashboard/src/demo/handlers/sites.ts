/** Mock sites: one with several deploys and a failing domain, and one that was never deployed. */

import type { Deploy, Domain, Site } from "@wcdn/client";
import { isObjectId } from "@/pages/sites/walrus/site";
import { MockApiError, type MockHandlers, withRevision } from "../control-plane";
import { createMockState } from "../mock-state";
import { mockReview } from "../review";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { recordCacheChange } from "./purges";
import { walrusSiteHost } from "./walrus-sites";

const DAY_MS = 1_440 * MINUTE_MS;

export const mockSite = (name: string, overrides: Partial<Site> = {}): Site => ({
  name,
  owner: "media",
  vaultId: `vlt_${name}`,
  url: `https://${name}.sites.example.com`,
  createdAt: isoTimeAgo(30 * DAY_MS),
  domains: [],
  forceHttps: false,
  protection: "none",
  plainTextFiles: 0,
  renews: true,
  revision: 0,
  ...overrides,
});

const mockDeploy = (site: string, id: string, state: string, days: number): Deploy => ({
  id,
  site,
  state,
  url: `https://${id}--${site}.sites.example.com`,
  files: 214,
  bytes: 4_800_000,
  createdAt: isoTimeAgo(days * DAY_MS),
  createdBy: "ci-deploy",
  costFrost: 18_400_000,
  expiresAt: isoTimeAgo((days - 364) * DAY_MS),
  missingFiles: 0,
  storingFiles: 0,
});

const cnameTarget = (site: string) =>
  isObjectId(site) ? walrusSiteHost(site) : `${site}.sites.example.com`;

const mockDomain = (site: string, host: string): Domain => ({
  host,
  site,
  state: "pending",
  records: [
    { type: "TXT", name: `_wcdn.${host}`, expected: "7k3w4r6t8y0z2q9v", found: [], ok: false },
    { type: "CNAME", name: host, expected: cnameTarget(site), found: [], ok: false },
  ],
  nextCheckAt: isoTimeAgo(-MINUTE_MS),
});

const store = createMockState(() => {
  const domain = mockDomain("blog", "blog.example.org");
  const failing: Domain = {
    ...domain,
    state: "failing",
    problem: "the CNAME record points to old-host.example.net",
    checkedAt: isoTimeAgo(4 * MINUTE_MS),
    certificate: { issuer: "Let's Encrypt", expiresAt: isoTimeAgo(-20 * DAY_MS), uploaded: false },
    records: domain.records.map((record) =>
      record.type === "TXT"
        ? { ...record, found: [record.expected], ok: true }
        : { ...record, found: ["old-host.example.net"] },
    ),
  };
  const deploys: Deploy[] = [
    { ...mockDeploy("blog", "9c2hx5d7f9h2", "preview", 0), message: "Try a dark theme" },
    { ...mockDeploy("blog", "4f8k2m9q1r7t", "live", 1), message: "Add the December post" },
    mockDeploy("blog", "7b1n3p5s8v0w", "superseded", 9),
  ];
  const blog = mockSite("blog", {
    domains: [domain.host],
    liveDeploy: "4f8k2m9q1r7t",
    liveDeployMessage: "Add the December post",
    deployedAt: isoTimeAgo(DAY_MS),
  });
  return { sites: [blog, mockSite("shop")], deploys, domains: [failing] };
});

/** IDs of the deploys that were created as previews. */
const previews = createMockState(() => new Set<string>());

function found<Item>(item: Item | undefined, code: string): Item {
  if (!item) throw new MockApiError(404, code, "not found");
  return item;
}

const findSite = (name: string) =>
  found(
    store.value.sites.find((site) => site.name === name),
    "SITE_UNKNOWN",
  );

const findDeploy = (id: string | null | undefined) =>
  found(
    store.value.deploys.find((deploy) => deploy.id === id),
    "DEPLOY_UNKNOWN",
  );

function publish(deploy: Deploy, state: "live" | "preview") {
  if (state === "live") {
    const site = findSite(deploy.site);
    if (site.liveDeploy) findDeploy(site.liveDeploy).state = "superseded";
    Object.assign(site, { liveDeploy: deploy.id, deployedAt: isoTimeAgo(0) });
    site.liveDeployMessage = deploy.message ?? null;
  }
  deploy.state = state;
  return { ...deploy, change: recordCacheChange("names", 1) };
}

export const handlers: MockHandlers = {
  listSites: ({ q = "" }) => ({
    items: store.value.sites.filter(({ name, domains }) =>
      [name, ...domains].some((text) => text.includes(q)),
    ),
  }),
  getSite: ({ site }) => withRevision(findSite(site)),
  createSite: ({ body: { name } }) => {
    if (store.value.sites.some((site) => site.name === name)) {
      throw new MockApiError(409, "SITE_NAME_TAKEN", `the site name ${name} is taken`);
    }
    store.value.sites.push(mockSite(name));
    return findSite(name);
  },
  updateSite: ({ site: name, body }) => {
    const site = findSite(name);
    site.primaryDomain = (body.primaryDomain ?? site.primaryDomain) || null;
    site.forceHttps = body.forceHttps ?? site.forceHttps;
    site.protection = body.protection ?? site.protection;
    if (site.protection !== "none") {
      site.plainTextFiles =
        store.value.deploys.find(({ id }) => id === site.liveDeploy)?.files ?? 0;
    }
    return { ...site, change: recordCacheChange("names", 1) };
  },
  deleteSite: ({ site }) => {
    store.value.sites = store.value.sites.filter(({ name }) => name !== site);
    store.value.domains = store.value.domains.filter((domain) => domain.site !== site);
    return { change: recordCacheChange("names", 1) };
  },
  listDeploys: ({ site }) => ({ items: store.value.deploys.filter((item) => item.site === site) }),
  reviewDeploy: ({ site, body }) => ({
    ...mockReview(body.files.map(({ path }) => path)),
    siteExists: store.value.sites.some(({ name }) => name === site),
  }),
  createDeploy: ({ site, body: { files, message = null, preview } }) => {
    const id = String(store.value.deploys.length).padStart(12, "d");
    const deploy = { ...mockDeploy(site, id, "ready", 0), files: files.length, message };
    store.value.deploys.unshift(deploy);
    if (preview) previews.value.add(id);
    return { ...deploy, missing: [], ...mockReview([]) };
  },
  getDeploy: ({ deploy }) => findDeploy(deploy),
  publishDeploy: ({ deploy }) =>
    publish(findDeploy(deploy), previews.value.has(deploy) ? "preview" : "live"),
  rollBackSite: ({ body }) => publish(findDeploy(body?.deploy), "live"),
  listDomains: ({ site, vault }) => ({
    items: store.value.domains.filter(
      (domain) => (!site || domain.site === site) && (!vault || domain.vault === vault),
    ),
  }),
  addDomain: ({ site, body: { host } }) => {
    const domain = mockDomain(site, host);
    store.value.domains.push(domain);
    return domain;
  },
  addVaultDomain: ({ id, body: { host } }) => {
    const domain = { ...mockDomain("files", host), site: "", vault: id, reachable: false };
    store.value.domains.push(domain);
    return domain;
  },
  checkDomain,
  checkVaultDomain: checkDomain,
  removeDomain,
  removeVaultDomain: removeDomain,
};

function checkDomain({ host }: { host: string }) {
  const domain = store.value.domains.find((item) => item.host === host);
  return Object.assign(found(domain, "DOMAIN_UNKNOWN"), { checkedAt: isoTimeAgo(0) });
}

function removeDomain({ host }: { host: string }) {
  store.value.domains = store.value.domains.filter((domain) => domain.host !== host);
  return { change: null };
}
