//! Recognizes files that were probably not meant to be published, by their names and sizes.

use super::{base_name, exclusions::is_litter, folders};

/// Size in bytes above which a file is not taken for a private key or a list of variables.
pub const MAX_SECRET_BYTES: u64 = 64 << 10;

const VERSION_CONTROL: &str = "version control data";
const PRIVATE_KEY: &str = "private key";
const CREDENTIALS: &str = "credentials";
const ENVIRONMENT_FILE: &str = "environment file";

const SSH_KEY_PREFIXES: [&str; 4] = ["id_rsa", "id_dsa", "id_ecdsa", "id_ed25519"];

/// Returns the sensitive part of a path (a folder with its slash, or the whole path) and the reason.
///
/// A file of unknown size counts as small.
pub fn detect(path: &str, size: Option<u64>) -> Option<(&str, &'static str)> {
    for folder in folders(path) {
        if let Some(reason) = folder_reason(base_name(folder)) {
            return Some((path.get(..=folder.len())?, reason));
        }
    }
    if is_litter(path) {
        return Some((path, "file of the operating system"));
    }
    let name = base_name(path).to_ascii_lowercase();
    let is_small = size.is_none_or(|size| size <= MAX_SECRET_BYTES);
    let reason = file_reason(&name, is_small)?;
    // Pages, and the data that Next.js exports for them, are named after their subject.
    let is_page = name.ends_with(".html") || path.contains("_next/data/");
    (!is_page).then_some((path, reason))
}

/// Returns the reason if everything in a folder is sensitive.
fn folder_reason(name: &str) -> Option<&'static str> {
    match name.strip_prefix('.')?.to_ascii_lowercase().as_str() {
        "git" | "hg" | "svn" | "bzr" | "jj" => Some(VERSION_CONTROL),
        "ssh" | "aws" | "azure" | "gnupg" | "kube" | "docker" | "sui" | "terraform" => {
            Some(CREDENTIALS)
        }
        name => name.starts_with("env").then_some("environment files"),
    }
}

/// Returns the reason for a file name in lowercase.
fn file_reason(name: &str, is_small: bool) -> Option<&'static str> {
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    match (stem, extension) {
        // In a worktree or submodule, `.git` is a file.
        ("", "git") => Some(VERSION_CONTROL),
        ("", "bash_history" | "zsh_history" | "psql_history") => Some("local history"),
        ("", "netrc" | "npmrc" | "pypirc" | "pgpass" | "htpasswd" | "s3cfg" | "dockercfg")
        | ("", "git-credentials" | "vault-token")
        | ("credentials" | "kubeconfig" | "_netrc", "")
        | ("credentials" | "secrets", "json" | "toml" | "yml" | "yaml")
        | (".my", "cnf")
        | ("wp-config", "php")
        | (_, "kdbx" | "tfstate" | "tfvars") => Some(CREDENTIALS),
        (_, "backup") if stem.ends_with(".tfstate") => Some(CREDENTIALS),
        (_, "json" | "txt" | "") if stem.starts_with("client_secret") => Some(CREDENTIALS),
        (".dev", "vars") => Some(ENVIRONMENT_FILE),
        _ if name.starts_with(".env") => Some(ENVIRONMENT_FILE),
        (_, "p12" | "pfx" | "jks" | "keystore") => Some(PRIVATE_KEY),
        // Larger files are Keynote presentations, Babylon.js textures or bundles of certificates.
        _ if !is_small => None,
        (_, "env") => Some(ENVIRONMENT_FILE),
        (_, "ppk" | "p8") => Some(PRIVATE_KEY),
        (_, "key") => (!is_public_key(stem)).then_some(PRIVATE_KEY),
        (_, "pem") => (!is_public_key(stem) && !is_certificate(stem)).then_some(PRIVATE_KEY),
        (_, "pub") => None,
        _ => SSH_KEY_PREFIXES.iter().any(|it| name.starts_with(it)).then_some(PRIVATE_KEY),
    }
}

fn is_public_key(stem: &str) -> bool {
    let is_public = |word: &str| matches!(word, "pub" | "public" | "pubkey" | "publickey" | "gpg");
    words(stem).any(is_public) && !stem.contains("priv") && !stem.contains("secret")
}

/// Returns whether the name of a PEM file describes only certificates or other public data.
fn is_certificate(stem: &str) -> bool {
    let is_public = |word: &str| {
        matches!(word, "ca" | "crt" | "crl" | "csr" | "root" | "roots" | "intermediate" | "bundle")
            || ["cert", "chain", "dhparam", "rootca"].iter().any(|it| word.contains(it))
    };
    words(stem).any(is_public) && !["key", "priv", "secret"].iter().any(|it| stem.contains(it))
}

fn words(stem: &str) -> impl Iterator<Item = &str> {
    stem.split(|c: char| !c.is_ascii_alphabetic())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_recognized_by_name() {
        assert_eq!(detect("site/.git/objects/ab", None), Some(("site/.git/", VERSION_CONTROL)));
        let secrets = ".env a/.ENV.local prod.env .envs/.production/.django a/.env.d/prod .git \
            id_ed25519 id_rsa.bak tls.pem privkey1.pem ca-key.pem cert-and-key.pem ca.key \
            gpg-private.key .aws/config sui.keystore .npmrc .my.cnf .dev.vars credentials \
            a/secrets.yml terraform.tfstate.backup client_secret_1.apps.json a/.DS_Store";
        for name in secrets.split_whitespace() {
            assert!(detect(name, Some(1_700)).is_some(), "{name}");
        }
        let harmless = ".well-known/a .gitignore env.js id_rsa.pub monkey key credentials.html \
            client_secrets.html client_secret.png credentials/index.html ca.pem cacert.pem \
            fullchain.pem chain2.pem rootCA.pem jwt-public-key.pem gpg.key secrets-D4x8kQ1z.js \
            _next/data/build/docs/secrets.json";
        for name in harmless.split_whitespace() {
            assert_eq!(detect(name, Some(1_700)), None, "{name}");
        }
    }

    #[test]
    fn a_large_file_is_not_taken_for_a_key() {
        for name in ["talk.key", "studio.env", "mozilla.pem"] {
            assert_eq!(detect(name, Some(2 << 20)), None, "{name}");
            assert!(detect(name, None).is_some(), "{name}");
        }
        for name in [".env", "app.keystore", "terraform.tfstate"] {
            assert!(detect(name, Some(2 << 20)).is_some(), "{name}");
        }
    }
}
