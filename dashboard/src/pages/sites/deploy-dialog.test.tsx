import { fireEvent, screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { CreatedDeploy, NewDeploy, Risk } from "@wcdn/client";
import { expect, it, vi } from "vitest";
// The mock control plane loads the handler modules, so it must be imported before them.
import { MockApiError, type MockHandlers } from "@/demo/control-plane";
import { mockCaller } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/sites";
import { mockReview, mockRisk } from "@/demo/review";
import { visitPage } from "@/demo/visit";

const settled = () =>
  waitFor(() => expect(screen.queryByText(/^(Estimating|Reviewing)/)).toBeNull());

async function press(name: string) {
  const button = await screen.findByRole<HTMLButtonElement>("button", { name });
  await waitFor(() => expect(button.disabled).toBe(false));
  await userEvent.click(button);
}

const isDisabled = (name: string) =>
  screen.getByRole<HTMLButtonElement>("button", { name }).disabled;

/** Mocks a review that also reports these risks. */
function withRisks(risksOf: (body: NewDeploy) => Risk[]): MockHandlers {
  return {
    reviewDeploy: ({ body }) => ({
      ...mockReview(
        body.files.map(({ path }) => path),
        risksOf(body),
      ),
      siteExists: true,
    }),
  };
}

async function dropFolder(...paths: string[]) {
  const files = paths.map((path) =>
    Object.assign(new File([path], path), { webkitRelativePath: `dist/${path}` }),
  );
  fireEvent.drop(window, { dataTransfer: { types: ["Files"], items: [], files } });
  const dialog = within(await screen.findByRole("dialog", { name: "Deploy a folder" }));
  await settled();
  return dialog;
}

async function visitWithSpy(path: string, others: MockHandlers = {}) {
  const createDeploy = vi.fn(handlers.createDeploy);
  await visitPage(path, { createDeploy, ...others });
  await screen.findByRole("table", { name: /^(Sites|Deploys)$/ });
  return createDeploy;
}

it("deploys only after each risk is accepted or its file is skipped", async () => {
  const passwords = mockRisk("dropped-passwords", "blog", "a rule protects /admin/*");
  const createDeploy = await visitWithSpy(
    "/sites?site=blog",
    withRisks(() => [passwords]),
  );
  const hidden = [".env", "a/.git/config", ".well-known/.secret"];
  const risky = ["a[1]*?/id_rsa", "_worker.js", "Thumbs.db"];
  const dialog = await dropFolder("index.html", ".well-known/a", ...risky, ...hidden);
  dialog.getByText(/^Skipped: 3 hidden files/);
  dialog.getByText("This deploy replaces the live version of blog.");
  dialog.getByText("skipped system or excluded files: Thumbs.db");
  const risks = within(dialog.getByRole("group", { name: "Risks" }));
  expect(risks.getAllByRole("checkbox", { checked: false })).toHaveLength(3);
  await userEvent.click(dialog.getByLabelText(/^Allow _worker\.js/));
  await press("Skip 1 flagged path");
  await dialog.findByText(/^Stores 3 files/);
  expect(isDisabled("Deploy 3 files")).toBe(true);
  await userEvent.click(dialog.getByLabelText(/^Accept dropped-passwords a rule protects/));
  dialog.getByText(
    "wcdn deploy dist --site blog --exclude '/a\\[1\\][*][?]/id_rsa' --allow _worker.js --accept dropped-passwords",
  );
  expect(createDeploy).not.toHaveBeenCalled();
  await press("Deploy 3 files");
  const result = within(await screen.findByRole("dialog", { name: "Deployed to blog" }));
  expect(createDeploy.mock.lastCall?.[0].body).toMatchObject({
    files: ["index.html", ".well-known/a", "_worker.js", "Thumbs.db"].map((path) => ({ path })),
    allow: ["_worker.js"],
    accept: ["dropped-passwords"],
  });
  await result.findByText(/^Change applied on/);
});

it("does not offer to skip a file whose absence would only hide a risk", async () => {
  const risk = (kind: string, path: string) => ({
    ...mockRisk(kind, path, path),
    field: "allow",
    value: path,
  });
  const ruleFiles = ["netlify.toml", "_redirects", "_headers", "a/b/_headers", "a/vercel.json"];
  const risks = [
    risk("source-code", "package.json"),
    ...ruleFiles.map((path) => risk("private-file", path)),
  ];
  await visitWithSpy(
    "/sites?site=blog",
    withRisks(() => risks),
  );
  const dialog = await dropFolder("index.html", "package.json", ...ruleFiles);
  dialog.getByText("The review found 6 risks.");
  expect(dialog.queryByRole("button", { name: /^Skip/ })).toBeNull();
});

it("preselects the single-page option if the live fallback would be lost", async () => {
  const fallback = mockRisk("dropped-fallback", "blog", "routes will return 404");
  const createDeploy = await visitWithSpy(
    "/sites?site=blog",
    withRisks(({ spa }) => (spa ? [] : [fallback])),
  );
  const dialog = await dropFolder("index.html");
  const option = dialog.getByRole("checkbox", { name: /^Single-page app/, checked: true });
  dialog.getByText("wcdn deploy dist --site blog --spa");
  await userEvent.click(option);
  await dialog.findByText("routes will return 404");
  expect(isDisabled("Deploy 1 file")).toBe(true);
  await userEvent.click(option);
  await press("Deploy 1 file");
  await screen.findByRole("dialog", { name: "Deployed to blog" });
  expect(createDeploy.mock.lastCall?.[0].body.spa).toBe(true);
});

it("asks again if the site or the risk changes after an acceptance", async () => {
  let path = "/admin/*";
  const risks = withRisks(() => [mockRisk("dropped-passwords", "", `a rule protects ${path}`)]);
  const createDeploy = await visitWithSpy("/sites?site=blog", risks);
  createDeploy.mockImplementationOnce(() => {
    path = "/staff/*";
    throw new MockApiError(409, "RISKS_NOT_ACCEPTED", "add it to `accept`");
  });
  const dialog = await dropFolder("index.html");
  await userEvent.click(dialog.getByLabelText(/^Accept/));
  await userEvent.selectOptions(dialog.getByLabelText("Site"), "shop");
  await userEvent.click(await dialog.findByRole("checkbox", { name: /admin/, checked: false }));
  await press("Deploy 1 file");
  await screen.findByText(/^Nothing was published/);
  await screen.findByRole("checkbox", { name: /staff/, checked: false });
  expect(isDisabled("Deploy 1 file")).toBe(true);
});

it("creates no site until its review has passed", async () => {
  const createSite = vi.fn(handlers.createSite);
  const reviewDeploy = vi.fn(handlers.reviewDeploy);
  await visitWithSpy("/sites", { createSite, reviewDeploy });
  const dialog = await dropFolder("index.html");
  const name = dialog.getByLabelText("Site name");
  await userEvent.type(name, "blog");
  await dialog.findByText(/^The site name blog is taken/);
  expect(isDisabled("Deploy 1 file")).toBe(true);
  reviewDeploy.mockImplementationOnce(() => {
    throw new MockApiError(400, "INVALID_REQUEST", "line 2: Role");
  });
  await userEvent.type(name, "s");
  await dialog.findByText("line 2: Role");
  expect(isDisabled("Deploy 1 file")).toBe(true);
  expect(createSite).not.toHaveBeenCalled();
  await press("Retry review");
  await press("Deploy 1 file");
  await screen.findByRole("dialog", { name: "Deployed to blogs" });
});

it("reports a deploy that was overtaken", async () => {
  await visitWithSpy("/sites?site=blog", {
    publishDeploy: () => {
      throw new MockApiError(409, "DEPLOY_CONFLICT", "another deploy is live");
    },
  });
  await dropFolder("index.html");
  await press("Deploy 1 file");
  await screen.findByText(/^This deploy was overtaken/);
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

it("offers a preview key only previews", async () => {
  await visitPage("/sites?site=blog&tab=traffic", {
    getCaller: () => mockCaller({ scopes: ["sites:preview"] }),
  });
  await screen.findByRole("table", { name: "Deploys" });
  expect((await screen.findByRole("navigation", { name: "Site sections" })).textContent).toBe(
    "DeploysSettings",
  );
  expect(screen.queryByRole("button", { name: /Promote|Roll back/ })).toBeNull();
  const dialog = await dropFolder("index.html");
  dialog.getByRole("button", { name: "Preview 1 file" });
  expect(dialog.getByLabelText<HTMLInputElement>(/^Publish as a preview/).disabled).toBe(true);
  expect(dialog.queryByText("New site")).toBeNull();
});
