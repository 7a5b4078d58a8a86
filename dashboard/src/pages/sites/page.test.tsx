import { fireEvent, screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { CreatedDeploy } from "@wcdn/client";
import { expect, it, vi } from "vitest";
// The mock control plane loads the handler modules, so it must be imported before them.
import { MockApiError } from "@/demo/control-plane";
import { handlers } from "@/demo/handlers/sites";
import { getPageStatusText, visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

async function dropFolder(...paths: string[]) {
  const files = paths.map((path) =>
    Object.assign(new File([path], path), { webkitRelativePath: `dist/${path}` }),
  );
  fireEvent.drop(window, { dataTransfer: { types: ["Files"], items: [], files } });
  const dialog = within(await screen.findByRole("dialog", { name: "Deploy a folder" }));
  await waitFor(() => expect(dialog.queryByText(/^Estimating/)).toBeNull());
  return dialog;
}

async function visitWithSpy(path: string) {
  const createDeploy = vi.fn(handlers.createDeploy);
  await visitPage(path, { createDeploy });
  await waitFor(() =>
    expect(getPageStatusText()).toBe("2 sites, 1 not deployed, 2 Walrus Sites, 1 domain failing"),
  );
  return createDeploy;
}

it("deploys a folder after confirmation, without hidden or unselected sensitive files", async () => {
  const createDeploy = await visitWithSpy("/sites?site=blog");
  const hidden = [".env", "a/.git/config", ".well-known/.secret"];
  const dialog = await dropFolder("index.html", ".well-known/a", "tls.key", "ca.pem", ...hidden);
  dialog.getByText(/^Skipped: 3 hidden files/);
  dialog.getByText("This deploy replaces the live version of blog.");
  await userEvent.click(dialog.getByLabelText(/ca\.pem/));
  await dialog.findByText(/^Stores 3 files/);
  expect(createDeploy).not.toHaveBeenCalled();
  await press("Deploy 3 files");
  const result = within(await screen.findByRole("dialog", { name: "Deployed to blog" }));
  const paths = createDeploy.mock.calls[0]?.[0].body.files.map(({ path }) => path);
  expect(paths?.toSorted()).toEqual([".well-known/a", "ca.pem", "index.html"]);
  await result.findByText(/^Change applied on/);
});

it("estimates content by digest, and deploys even if the estimate fails", async () => {
  const estimateCost = vi.fn().mockRejectedValue(new Error("connection lost"));
  await visitPage("/sites?site=blog", { estimateCost });
  await screen.findByRole("table", { name: "Deploys" });
  (await dropFolder("index.html", "_redirects")).getByText(/^Could not estimate the cost/);
  expect(estimateCost.mock.calls[0]?.[0].body).toEqual({
    vault: expect.any(String),
    files: [{ size: 10, digest: expect.any(String) }],
  });
  await press("Deploy 2 files");
  await screen.findByRole("dialog", { name: "Deployed to blog" });
});

it("publishes a preview at its own URL", async () => {
  await visitWithSpy("/sites?site=blog");
  const dialog = await dropFolder("index.html");
  await userEvent.click(dialog.getByLabelText(/^Publish as a preview/));
  await press("Preview 1 file");
  const result = within(await screen.findByRole("dialog", { name: "Preview of blog published" }));
  expect(result.getByRole("link", { name: "Visit site" }).getAttribute("href")).toMatch(/--blog\./);
});

it("rejects a folder without index.html, and a new site whose name is taken", async () => {
  const createDeploy = await visitWithSpy("/sites");
  let dialog = await dropFolder("docs/index.html", "README.md");
  await userEvent.type(dialog.getByLabelText("Site name"), "docs");
  await press("Deploy 2 files");
  dialog.getByText(/no index.html at the top level/);
  await press("Cancel");
  dialog = await dropFolder("index.html");
  await userEvent.type(dialog.getByLabelText("Site name"), "blog");
  await press("Deploy 1 file");
  await screen.findByText("the site name blog is taken");
  expect(createDeploy).not.toHaveBeenCalled();
});

it("deploys a project root only after an extra confirmation", async () => {
  await visitWithSpy("/sites?site=blog");
  const dialog = await dropFolder("index.html", "package.json", "src/main.ts");
  const submit = dialog.getByRole<HTMLButtonElement>("button", { name: "Deploy 3 files" });
  expect(submit.disabled).toBe(true);
  await userEvent.click(dialog.getByLabelText("Deploy this folder anyway"));
  expect(submit.disabled).toBe(false);
});

it("cancels a deploy without publishing it", async () => {
  const publishDeploy = vi.fn();
  const storing = (deploy: unknown) => ({
    ...(deploy as CreatedDeploy),
    state: "uploading",
    storingFiles: 1,
  });
  await visitPage("/sites?site=blog", {
    createDeploy: (params) => storing(handlers.createDeploy?.(params)),
    getDeploy: (params) => storing(handlers.getDeploy?.(params)),
    publishDeploy,
  });
  await screen.findByRole("table", { name: "Deploys" });
  await dropFolder("index.html");
  await press("Deploy 1 file");
  await screen.findByText("Storing on Walrus");
  await press("Cancel deploy");
  await screen.findByText(/^The deploy was cancelled/);
  expect(publishDeploy).not.toHaveBeenCalled();
});

it("shows the DNS records expected and found, and removes a domain", async () => {
  await visitPage("/sites?site=blog");
  const records = await screen.findByRole("list", { name: "DNS records for blog.example.org" });
  expect(records.textContent).toContain(
    "Expectedblog.sites.example.comFoundold-host.example.netDoes not match",
  );
  await press("Remove…");
  await press("Remove domain");
  await screen.findByText("No custom domains");
});

it("deletes a site only after its name is typed", async () => {
  const deleteSite = vi.fn(handlers.deleteSite);
  await visitPage("/sites?site=blog", { deleteSite });
  await press("Delete site…");
  await press("Delete site");
  expect(deleteSite).not.toHaveBeenCalled();
  await userEvent.type(screen.getByLabelText(/^To confirm, type/), "blog{Enter}");
  await screen.findAllByText("Site blog deleted");
  expect(
    within(await screen.findByRole("table", { name: "Sites" })).queryByText("blog"),
  ).toBeNull();
});

it("deploys only selected server code, and shows refusals and warnings", async () => {
  const createDeploy = await visitWithSpy("/sites?site=blog");
  createDeploy.mockImplementationOnce(() => {
    throw new MockApiError(400, "INVALID_REQUEST", "line 2: Role");
  });
  const dialog = await dropFolder(
    "_redirects",
    "vercel.json",
    "_worker.js",
    "server/entry.mjs",
    "server/a.mjs",
  );
  await userEvent.click(dialog.getByLabelText(/^_worker/));
  await dialog.findByText(/^Stores 1 file/);
  await press("Deploy 3 files");
  await screen.findByText("line 2: Role");
  await press("Deploy 3 files");
  await screen.findByText(/^vercel.json is not published/);
  expect(createDeploy.mock.lastCall?.[0].body).toMatchObject({
    allow: ["_worker.js"],
    files: [{ path: "_worker.js" }],
  });
});

it("edits the primary domain and the HTTPS redirect", async () => {
  const updateSite = vi.fn(handlers.updateSite);
  await visitPage("/sites?site=blog", { updateSite });
  await press("Edit settings…");
  await userEvent.selectOptions(screen.getByLabelText("Primary domain"), "blog.example.org");
  await userEvent.click(screen.getByLabelText(/^Redirect HTTP/));
  await press("Save settings");
  await screen.findByText("On");
  expect(updateSite.mock.lastCall?.[0].body).toEqual({
    primaryDomain: "blog.example.org",
    forceHttps: true,
  });
});

it("protects a site, and sends a password only when a new one applies", async () => {
  const updateSite = vi.fn(handlers.updateSite);
  await visitPage("/sites?site=blog", { updateSite });
  const choose = (level: string) =>
    userEvent.selectOptions(screen.getByLabelText("Password protection"), level);
  const save = async () => {
    await press("Save settings");
    await waitFor(() => expect(screen.queryByLabelText("Password protection")).toBeNull());
    return updateSite.mock.lastCall?.[0].body;
  };
  await press("Edit settings…");
  await choose("all");
  await userEvent.type(screen.getByLabelText("Password"), "secret");
  expect(await save()).toEqual({ protection: "all", password: "secret" });
  await screen.findByText(/^214 files have a version in plain text/);

  await press("Edit settings…");
  await choose("previews");
  expect(await save()).toEqual({ protection: "previews" });

  await press("Edit settings…");
  await userEvent.type(screen.getByLabelText("Password"), "unused");
  await choose("none");
  expect(await save()).toEqual({ protection: "none" });
});
