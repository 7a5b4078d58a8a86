import { expect, it } from "vitest";
import cli from "../../../../cli/src/commands/upload/sensitive.rs?raw";
import { matchSensitivePath, SENSITIVE_FILES, SENSITIVE_FOLDERS } from "./sensitive";

it.each([
  [".env", ".env", "environment"],
  ["app/PROD.ENV", "app/PROD.ENV", "environment"],
  ["app/.Git/objects/ab/cd", "app/.Git/", "versionControl"],
  [".ssh/id_rsa.pub", ".ssh/", "credentials"],
  ["tls/server.pem", "tls/server.pem", "key"],
  ["img/.DS_Store", "img/.DS_Store", "history"],
])("reports %s as %s", (name, path, reason) => {
  expect(matchSensitivePath(name)).toEqual({ path, reason });
});

it.each([".well-known/a", ".gitignore", "env.js", "id_rsa.pub", "monkey", "credentials/a.html"])(
  "accepts %s",
  (name) => expect(matchSensitivePath(name)).toBeUndefined(),
);

it("has the same patterns as the CLI", () => {
  const cliNames = (constant: string) => {
    const table = cli.split(`const ${constant}:`)[1]?.split("\n];")[0] ?? "";
    const lists = table.slice(table.indexOf("=")).match(/&\[[^\]]*\]/g) ?? [];
    return lists.flatMap((list) => list.split('"').filter((_, at) => at % 2 === 1));
  };
  const ours = (patterns: typeof SENSITIVE_FILES) =>
    patterns.flatMap(([, names]) => names.split(" "));
  expect(ours(SENSITIVE_FOLDERS)).toEqual(cliNames("SENSITIVE_FOLDERS"));
  // The CLI checks for this extension outside its table.
  expect(ours(SENSITIVE_FILES)).toEqual([...cliNames("SENSITIVE_FILE_PATTERNS"), "*.pem"]);
});
