/** Mock vaults and files, including deceptive names, a nearly full vault and an encrypted vault. */

import type { File, Vault, Version } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { DAY, mockFile, VAULTS, vault } from "../fixtures";
import { createMockState } from "../mock-state";
import { isoTimeAgo, NOW, REGIONS } from "../scenario";

const expiringSoonOverrides = { endsAt: new Date(NOW + 9 * DAY).toISOString() };

const mockFileStore = createMockState((): File[] => [
  mockFile(1, "2026-12/CHANGELOG.md", 18_200, {
    contentType: "text/markdown",
    versions: 4,
    version: 4,
  }),
  mockFile(2, "2026-12/checksums.txt", 1_100, { served: ["eu-west", "us-west", "sa-east"] }),
  mockFile(3, "2026-12/desktop-4.2.AppImage", 1.98e8, expiringSoonOverrides),
  mockFile(4, "2026-12/desktop-4.2.dmg", 2.12e8, {
    ...expiringSoonOverrides,
    version: 3,
    versions: 3,
    tags: ["desktop", "stable"],
  }),
  mockFile(5, "2026-12/desktop-4.2.msi", 1.87e8, expiringSoonOverrides),
  mockFile(6, "2026-12/nightly/server-x64.tar.zst", 7.68e7, { tags: ["nightly"] }),
  mockFile(7, "2026-12/nightly/server-arm64.tar.zst", 7.41e7, { tags: ["nightly"] }),
  mockFile(8, "2026-12/symbols-4.2.quilt", 1.31e9, {
    status: "failed",
    problem: "3 publishers returned 507 Insufficient Storage",
    blobId: null,
    blobUrl: "",
    urls: {},
    served: [],
  }),
  mockFile(9, "2026-12/server-4.3-rc1.tar.zst", 7.7e7, { status: "storing", served: [] }),
  mockFile(10, 'rollback-plan <script>alert("1")</script>.md', 4_000),
  mockFile(11, "invoice\u202efdp.exe", 88_000),
  mockFile(12, "חוזה – שכירות.pdf", 310_000, { contentType: "application/pdf" }),
  mockFile(13, `it's "quoted" & 'more' \`rm -rf\`.txt`, 12),
  mockFile(14, `${"long-".repeat(50)}.txt`.slice(-255), 7),
  mockFile(15, "old/desktop-4.1.dmg", 2.09e8, { trashedAt: isoTimeAgo(2 * DAY), urlsByName: {} }),
  mockFile(16, "2026/opening.webm", 1.94e9, {
    vault: "talks",
    vaultId: "vlt_talks",
    tags: ["film"],
    blobId: "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8",
  }),
  mockFile(17, "index.html", 3_100, {
    vault: "docs",
    vaultId: "vlt_docs",
    contentType: "text/html",
  }),
  mockFile(18, "0f7e33488486b4e3/assets/hero.png", 84_000, {
    ...expiringSoonOverrides,
    vault: "site-blog",
    vaultId: "vlt_blog",
    siteUrl: "https://blog.sites.example.com/assets/hero.png",
    blobId: "oJijZZEAU6oBTgTYIG9Z2wyXGt3MVgGiGiXr2VsXmOQ",
  }),
]);

const mockVaultStore = createMockState((): Vault[] => [
  ...VAULTS.map((vault) => ({ ...vault })),
  vault("site-blog", 1, 84_000, { id: "vlt_blog", access: "private", hostedSite: "blog" }),
]);

const findFile = (id: string): File => {
  const file = mockFileStore.value.find((file) => file.id === id);
  if (!file) throw new MockApiError(404, "FILE_UNKNOWN", "file not found");
  return file;
};

const findVault = (wanted: string): Vault => {
  const vault = mockVaultStore.value.find(({ id, name }) => id === wanted || name === wanted);
  if (!vault) throw new MockApiError(404, "VAULT_UNKNOWN", "vault not found");
  return vault;
};

/** Applies a change to files, and returns per-file results as the control plane does. */
const updateFiles = (ids: readonly string[], change: (file: File) => File | undefined) => {
  mockFileStore.value = mockFileStore.value.flatMap((file) =>
    ids.includes(file.id) ? (change(file) ?? []) : file,
  );
  return ids.map((id) => ({ file: id, id }));
};

const encryptionFor = (access: string, isRequested: boolean) => ({
  access,
  serverSideEncryption: isRequested || access !== "public",
  automaticEncryption: !isRequested && access !== "public",
});

const samplePurge = {
  id: "chg_06h1m438dp3rqpac6ztgkdt5",
  by: "ops-oncall",
  kind: "purge",
  ids: 3,
  committedAt: isoTimeAgo(0),
};

export const handlers: MockHandlers = {
  listVaults: ({ excludeSites, owner }) => ({
    items: mockVaultStore.value
      .filter(({ hostedSite }) => !(excludeSites && hostedSite))
      .filter((vault) => !owner || vault.owner === owner),
    next: null,
  }),
  getVault: ({ id }) => {
    const found = findVault(id);
    return found.serverSideEncryption ? { ...found, plainTextFiles: found.files } : found;
  },
  createVault: ({ body }) => {
    if (mockVaultStore.value.some(({ name }) => name === body.name)) {
      throw new MockApiError(
        409,
        "VAULT_EXISTS",
        `a vault named ${JSON.stringify(body.name)} already exists`,
      );
    }
    const created = vault(body.name, 0, 0, {
      ...encryptionFor(body.access ?? "private", body.serverSideEncryption ?? false),
      renew: body.renew ?? true,
      batch: body.batch ?? true,
      hideOldVersions: true,
      strictImages: true,
      site: body.site ?? false,
      compress: body.compress ?? false,
      repack: body.repack ?? (body.serverSideEncryption || body.access !== "public"),
      epochs: body.epochs ?? null,
    });
    mockVaultStore.value.push(created);
    return created;
  },
  updateVault: ({ id, body }) => {
    const found = findVault(id);
    const wasRequested = Boolean(found.serverSideEncryption && !found.automaticEncryption);
    const encryption = encryptionFor(
      body.access ?? found.access,
      body.serverSideEncryption ?? wasRequested,
    );
    return Object.assign(found, body, !found.encrypted && !found.hostedSite && encryption);
  },
  deleteVault: ({ id }) => {
    const { name, files: count } = findVault(id);
    mockVaultStore.value = mockVaultStore.value.filter((vault) => vault.name !== name);
    mockFileStore.value = mockFileStore.value.filter((file) => file.vault !== name);
    return { files: count, changes: count > 0 ? [samplePurge] : [] };
  },
  rotateLinkKey: () => ({ number: 2, change: { ...samplePurge, kind: "names" } }),
  listFiles: ({ vault, q = "", tag, prefix = "", blobId, trashed, delimiter, ...filters }) => {
    const { expiresBefore, excludeSites } = filters;
    if (delimiter && expiresBefore) {
      throw new MockApiError(400, "INVALID", "delimiter cannot be combined with expiresBefore");
    }
    const items = mockFileStore.value.filter(
      (file) =>
        (!vault || file.vault === vault || file.vaultId === vault) &&
        file.name.toLowerCase().includes(q.toLowerCase()) &&
        file.name.startsWith(prefix) &&
        (!tag || file.tags.includes(tag)) &&
        (!expiresBefore || Date.parse(file.endsAt ?? "") < Date.parse(expiresBefore)) &&
        !(excludeSites && file.siteUrl) &&
        (!blobId || file.blobId === blobId) &&
        (file.trashedAt != null) === (String(trashed) === "true"),
    );
    if (!delimiter) return { items, next: null };
    const folderOf = ({ name }: File) => name.slice(0, name.indexOf("/", prefix.length) + 1);
    const folders = [...new Set(items.map(folderOf))].filter(Boolean);
    return { items: items.filter((file) => !folderOf(file)), folders, next: null };
  },
  getFile: ({ id }) => findFile(id),
  listVersions: ({ id }) => {
    const file = findFile(id);
    return {
      items: Array.from({ length: file.versions }, (_, index): Version => {
        const version = file.versions - index;
        const blobId = `${version}${file.blobId?.slice(1)}`;
        return { ...file, version, blobId, uploadedAt: isoTimeAgo(index * DAY + 4 * DAY) };
      }),
      next: null,
    };
  },
  updateFile: ({ id, body }) => {
    updateFiles([id], (file) => ({ ...file, ...(body as Partial<File>) }));
    return findFile(id);
  },
  useVersion: ({ id, body: { version } }) => {
    updateFiles([id], (file) => ({ ...file, version }));
    return findFile(id);
  },
  deleteVersion: () => ({ purge: samplePurge }),
  retryFile: ({ id }) => {
    updateFiles([id], (file) => ({ ...file, status: "received", problem: null }));
    return findFile(id);
  },
  trashFiles: ({ body }) => ({
    results: updateFiles(body.files, (file) => ({ ...file, trashedAt: isoTimeAgo(0) })),
  }),
  restoreFiles: ({ body }) => ({
    results: updateFiles(body.files, (file) => ({ ...file, trashedAt: null })),
  }),
  deleteFiles: ({ body }) => ({
    purge: samplePurge,
    results: updateFiles(body.files, () => undefined),
  }),
  createLink: ({ body: { vault, path = "" } }) => {
    const link = `/cdn/l/1798761600~1~f~2C5q0n3vQbM/${vault}/${encodeURI(path)}`;
    const isPublic = findVault(vault).access === "public";
    return {
      path: link,
      public: isPublic,
      until: isPublic ? null : new Date(NOW + DAY).toISOString(),
      urls: Object.fromEntries(
        REGIONS.map(({ name }) => [name, `https://${name}.cdn.example.com${link}`]),
      ),
    };
  },
  listMembers: () => ({
    items: [
      {
        key: "docs-bot",
        keyId: "80zvfasma4",
        role: "contributor",
        createdBy: "ops-oncall",
        until: null,
      },
      {
        key: "press",
        keyId: "11zvfasma4",
        role: "viewer",
        createdBy: "ops-oncall",
        until: expiringSoonOverrides.endsAt,
      },
    ],
    next: null,
  }),
  setMember: ({ body }) => ({ ...body, keyId: "22zvfasma4", createdBy: "ops-oncall" }),
  removeMember: () => undefined,
  listInvitations: () => ({
    items: [
      {
        id: "inv_06h1m438",
        role: "viewer",
        uses: 3,
        createdBy: "ops-oncall",
        expiresAt: expiringSoonOverrides.endsAt,
      },
    ],
    next: null,
  }),
  createInvitation: ({ body }) => ({
    code: "wcdn-invite-7k2m9q4f8r3nXvT0",
    invitation: { id: "inv_1", role: body.role, uses: body.uses ?? 1, createdBy: "ops-oncall" },
  }),
  deleteInvitation: () => undefined,
};
