/** Recognizes files that were probably not meant to be published, by name. */

export type SensitiveCategory =
  "environment" | "versionControl" | "key" | "credentials" | "history";

/** Space-separated names. A leading or trailing `*` matches any text. */
type NamePatterns = readonly (readonly [SensitiveCategory, string])[];

// Both lists mirror cli/src/commands/upload/sensitive.rs. A test compares them.
export const SENSITIVE_FOLDERS: NamePatterns = [
  ["environment", ".env*"],
  ["versionControl", ".git .hg .svn .bzr .jj"],
  ["credentials", ".ssh .aws .azure .gnupg .kube .docker .sui .terraform"],
];

export const SENSITIVE_FILES: NamePatterns = [
  ["environment", ".env* *.env .dev.vars"],
  ["versionControl", ".git"],
  ["key", "id_rsa* id_dsa* id_ecdsa* id_ed25519* *.key *.ppk *.p8 *.p12 *.pfx *.jks *.keystore"],
  ["credentials", ".netrc _netrc .npmrc .pypirc .pgpass .htpasswd .my.cnf .s3cfg"],
  ["credentials", ".git-credentials .dockercfg .vault-token credentials"],
  ["credentials", "credentials.json credentials.toml credentials.yml credentials.yaml"],
  ["credentials", "secrets.json secrets.toml secrets.yml secrets.yaml client_secret*"],
  ["credentials", "kubeconfig wp-config.php *.kdbx *.tfstate *.tfstate.backup *.tfvars"],
  ["history", ".ds_store .bash_history .zsh_history .psql_history"],
  ["key", "*.pem"],
];

export interface SensitivePath {
  /** The sensitive folder, ending in "/", or else the file's whole path. */
  path: string;
  reason: SensitiveCategory | "serverCode";
}

export function matchSensitivePath(path: string): SensitivePath | undefined {
  const folders = path.split("/");
  const name = folders.pop()?.toLowerCase() ?? "";
  for (const [index, folder] of folders.entries()) {
    const reason = matchSensitiveCategory(SENSITIVE_FOLDERS, folder.toLowerCase());
    if (reason) return { path: `${folders.slice(0, index + 1).join("/")}/`, reason };
  }
  const reason = matchSensitiveCategory(SENSITIVE_FILES, name);
  const isPublicKey = reason === "key" && name.endsWith(".pub");
  return reason && !isPublicKey ? { path, reason } : undefined;
}

function matchSensitiveCategory(
  patterns: NamePatterns,
  name: string,
): SensitiveCategory | undefined {
  const matches = (pattern: string) => {
    if (pattern.startsWith("*")) return name.endsWith(pattern.slice(1));
    return pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
  };
  return patterns.find(([, names]) => names.split(" ").some(matches))?.[0];
}
