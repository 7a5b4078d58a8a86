//! Recognition of files that were probably not meant to be published.

const VCS_REASON: &str = "version control data";
const PRIVATE_KEY_REASON: &str = "private key";
const CREDENTIALS_REASON: &str = "credentials";

/// Folders of which everything is sensitive.
const SENSITIVE_FOLDERS: [(&str, &[&str]); 3] = [
    ("environment files", &[".env*"]),
    (VCS_REASON, &[".git", ".hg", ".svn", ".bzr", ".jj"]),
    (
        CREDENTIALS_REASON,
        &[".ssh", ".aws", ".azure", ".gnupg", ".kube", ".docker", ".sui", ".terraform"],
    ),
];

/// Whole file names, or with a leading or trailing `*` their ends or beginnings.
const SENSITIVE_FILE_PATTERNS: [(&str, &[&str]); 5] = [
    ("environment file", &[".env*", "*.env", ".dev.vars"]),
    // In a worktree or submodule it is a file.
    (VCS_REASON, &[".git"]),
    (
        PRIVATE_KEY_REASON,
        &[
            "id_rsa*",
            "id_dsa*",
            "id_ecdsa*",
            "id_ed25519*",
            "*.key",
            "*.ppk",
            "*.p8",
            "*.p12",
            "*.pfx",
            "*.jks",
            "*.keystore",
        ],
    ),
    (
        CREDENTIALS_REASON,
        &[
            ".netrc",
            "_netrc",
            ".npmrc",
            ".pypirc",
            ".pgpass",
            ".htpasswd",
            ".my.cnf",
            ".s3cfg",
            ".git-credentials",
            ".dockercfg",
            ".vault-token",
            "credentials",
            "credentials.json",
            "credentials.toml",
            "credentials.yml",
            "credentials.yaml",
            "secrets.json",
            "secrets.toml",
            "secrets.yml",
            "secrets.yaml",
            "client_secret*",
            "kubeconfig",
            "wp-config.php",
            "*.kdbx",
            "*.tfstate",
            "*.tfstate.backup",
            "*.tfvars",
        ],
    ),
    ("local history", &[".ds_store", ".bash_history", ".zsh_history", ".psql_history"]),
];

/// Markers of secrets, each with the number of letters and digits that must follow it.
const SECRET_MARKERS: [(&str, usize, &str); 7] = [
    ("AGE-SECRET-KEY-1", 40, PRIVATE_KEY_REASON),
    ("suiprivkey1", 40, PRIVATE_KEY_REASON),
    ("PuTTY-User-Key-File-", 1, PRIVATE_KEY_REASON),
    ("aws_secret_access_key", 8, CREDENTIALS_REASON),
    ("AWS_SECRET_ACCESS_KEY", 8, CREDENTIALS_REASON),
    ("WCDN_API_KEY=wcdn_", 10, CREDENTIALS_REASON),
    ("sk_live_", 20, CREDENTIALS_REASON),
];

/// Returns the sensitive part of a path (a folder, or the whole path) and the reason.
pub(super) fn detect_by_name<'a>(path: &'a str, head: &[u8]) -> Option<(&'a str, &'static str)> {
    for (end, _) in path.match_indices('/') {
        let folder = path.get(..=end)?;
        let name = folder.rsplit('/').nth(1)?.to_lowercase();
        if let Some(reason) = match_name_patterns(&SENSITIVE_FOLDERS, &name) {
            return Some((folder, reason));
        }
    }
    let name = path.rsplit('/').next()?.to_lowercase();
    // A PEM file may hold only public parts. The check of the content finds a private key beside them.
    let text = String::from_utf8_lossy(head.get(..4096).unwrap_or(head));
    let is_public =
        name.ends_with(".pub") || text.contains("CERTIFICATE-----") || text.contains("PUBLIC KEY");
    match match_name_patterns(&SENSITIVE_FILE_PATTERNS, &name)
        .or(name.ends_with(".pem").then_some(PRIVATE_KEY_REASON))?
    {
        PRIVATE_KEY_REASON if is_public => None,
        // A Keynote presentation is a ZIP archive.
        PRIVATE_KEY_REASON if name.ends_with(".key") && head.starts_with(b"PK\x03\x04") => None,
        _ if name.ends_with(".html") => None,
        reason => Some((path, reason)),
    }
}

/// Returns the reason if the first bytes of a file contain a secret. Code that only mentions a marker does not count.
pub(super) fn detect_by_content(head: &[u8]) -> Option<&'static str> {
    // Without its zero bytes, UTF-16 reads as ASCII.
    let text = String::from_utf8_lossy(head).replace('\0', "");
    let mut bodies = ["PRIVATE KEY-----", "PRIVATE KEY BLOCK-----"].into_iter().flat_map(|end| {
        let ends = text.match_indices(end);
        ends.filter_map(|(at, end)| Some((text.get(..at)?, text.get(at + end.len()..)?)))
    });
    let is_pem = bodies.any(|(before, after)| {
        let is_begin = before.rsplit("-----").next().is_some_and(|it| it.starts_with("BEGIN"));
        // In JSON, line ends are escaped.
        let body = after.trim_start_matches("\\r").trim_start_matches("\\n").trim_start();
        is_begin && body.starts_with(|c: char| c.is_ascii_alphanumeric())
    });
    let has_value = |rest: &str, length: usize| {
        let value = rest.trim_start_matches([' ', '=', ':', '"', '\'']);
        let is_digit = |c: &char| c.is_ascii_alphanumeric() || "/+".contains(*c);
        // Documentation quotes AWS's example key.
        let value: String = value.chars().take(64).take_while(is_digit).collect();
        value.len() >= length && !value.ends_with("EXAMPLEKEY")
    };
    let marked = SECRET_MARKERS.into_iter().find(|(marker, length, _)| {
        text.split(marker).skip(1).any(|rest| has_value(rest, *length))
    });
    if is_pem { Some(PRIVATE_KEY_REASON) } else { marked.map(|(.., reason)| reason) }
}

fn match_name_patterns(table: &[(&'static str, &[&str])], name: &str) -> Option<&'static str> {
    let matches = |pattern: &&str| match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (Some(end), _) => name.ends_with(end),
        (_, Some(start)) => name.starts_with(start),
        _ => name == *pattern,
    };
    table.iter().find(|(_, patterns)| patterns.iter().any(matches)).map(|(reason, _)| *reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_recognized_by_name() {
        assert_eq!(detect_by_name("site/.git/objects/ab", b""), Some(("site/.git/", VCS_REASON)));
        for name in [
            ".env",
            "a/.ENV.local",
            "prod.env",
            ".envs/.production/.django",
            "a/.env.d/prod",
            "id_ed25519",
            "tls.pem",
            ".aws/config",
            "sui.keystore",
            ".npmrc",
        ] {
            assert!(detect_by_name(name, b"").is_some(), "{name}");
        }
        for name in [
            ".well-known/a",
            ".gitignore",
            "env.js",
            "id_rsa.pub",
            "monkey",
            "credentials.html",
            "client_secrets.html",
        ] {
            assert_eq!(detect_by_name(name, b""), None, "{name}");
        }
        assert_eq!(detect_by_name("ca.pem", b"-----BEGIN CERTIFICATE-----\nMIIB"), None);
    }

    #[test]
    fn secrets_are_recognized_by_content() {
        let begin = |kind: &str| format!("-----BEGIN {kind}-----");
        let pem = format!("{}\r\nb3BlbnNzaA", begin("OPENSSH PRIVATE KEY"));
        let utf16: Vec<u8> = pem.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(detect_by_content(&utf16), Some(PRIVATE_KEY_REASON));
        for text in [
            pem,
            format!("{{\"private_key\": \"{}\\nMIIE\"}}", begin("PRIVATE KEY")),
            format!("{}\n\nlQOYBF", begin("PGP PRIVATE KEY BLOCK")),
            format!("AGE-SECRET-KEY-1{}", "Q".repeat(58)),
            format!("aws_secret_access_key = {}", "a".repeat(40)),
        ] {
            assert!(detect_by_content(text.as_bytes()).is_some(), "{text}");
        }
        for text in [
            format!("const header = \"{}\\n\" + body;", begin("RSA PRIVATE KEY")),
            format!("{}\nMIIB", begin("PUBLIC KEY")),
            "key.startsWith('suiprivkey1')".to_owned(),
            "aws_secret_access_key = abc/defEXAMPLEKEY".to_owned(),
        ] {
            assert_eq!(detect_by_content(text.as_bytes()), None, "{text}");
        }
    }
}
