//! The report of restoring one vault.

use std::fmt;

use wcdn_store::{
    now_ms,
    vaults::model::{Vault, VaultId},
};

use crate::recover::report::time;

/// Characters of the original name in the name of the new vault. With the suffix, it is short enough for an S3 bucket.
const KEPT_NAME_CHARS: usize = 40;

/// The result of restoring a vault. `Display` formats it for a terminal.
pub struct VaultReport {
    vault: Vault,
    backup_at_ms: u64,
    /// The suggested name of the vault to import into.
    new_name: String,
    /// Faults of the backup.
    problems: Vec<String>,
    pub(super) is_site: bool,
    pub(super) files: u64,
    /// Number of files whose current version is not in the catalog.
    pub(super) incomplete_files: u64,
    pub(super) omissions: Vec<String>,
}

impl VaultReport {
    pub(super) fn new(vault: &Vault, backup_at_ms: u64, problems: Vec<String>) -> Self {
        // The import accepts an existing vault, so another tenant must not be able to guess the name and create it first.
        let random = blake3::hash(VaultId::new(now_ms()).as_str().as_bytes());
        let prefix: String = vault.name.chars().take(KEPT_NAME_CHARS).collect();
        Self {
            vault: vault.clone(),
            backup_at_ms,
            new_name: format!("{prefix}-restored-{:.8}", random.to_hex().as_str()),
            problems,
            is_site: false,
            files: 0,
            incomplete_files: 0,
            omissions: Vec::new(),
        }
    }

    /// Returns whether the backup was whole, and the catalog has the current version of every file.
    pub fn is_complete(&self) -> bool {
        self.problems.is_empty() && self.incomplete_files == 0
    }

    /// Returns the shell command that imports the catalog. `identity` is the private key, unless it is the CLI's own.
    pub fn import_command(&self, catalog: &str, identity: Option<&str>) -> String {
        let identity = identity.map(|path| format!(" --identity {}", quote(path)));
        format!(
            "wcdn vaults import catalog {} --vault {}{}",
            quote(catalog),
            quote(&self.new_name),
            identity.unwrap_or_default()
        )
    }

    fn notes(&self) -> Vec<String> {
        let settings = &self.vault.settings;
        let mut notes = vec![
            "The new vault is private and does not renew, so the import buys nothing. Its files \
             are lost when their storage expires, unless you add --renew to the command."
                .to_owned(),
            "The import checks each file on Walrus, and names those that have expired since."
                .to_owned(),
        ];
        if !settings.owner.is_empty() {
            notes.push(format!(
                "The vault belonged to {:?}. Import with an API key of that owner.",
                settings.owner
            ));
        }
        if settings.is_encrypted {
            let note = "The vault has end-to-end encryption. After the import, run \
                `wcdn vaults recover` with its recovery code.";
            notes.push(note.to_owned());
        }
        if self.is_site {
            let note = "The vault held a site. The catalog has its files, but no deploys, domains \
                or password, and the import creates no site.";
            notes.push(note.to_owned());
        }
        notes
    }
}

impl fmt::Display for VaultReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Vault { id, name, .. } = &self.vault;
        let backup = time(self.backup_at_ms);
        writeln!(f, "Wrote the catalog of vault {name:?} ({id}), from the backup of {backup}.")?;
        writeln!(
            f,
            "That is the last readable backup before --at. Backups are rarer while nothing changes."
        )?;
        writeln!(f, "  files             {}", self.files)?;
        writeln!(f, "  not restored      {}", self.incomplete_files)?;
        for (title, lines) in [
            ("Problems with the backup", &self.problems),
            ("Omitted", &self.omissions),
            ("Notes", &self.notes()),
        ] {
            if !lines.is_empty() {
                writeln!(f, "\n{title}:")?;
            }
            for line in lines {
                writeln!(f, "  {}", escape(line))?;
            }
        }
        Ok(())
    }
}

/// Escapes the characters of a tenant's file name that a terminal would interpret.
fn escape(text: &str) -> String {
    let escape = |c: char| match c {
        '"' | '\'' | '\\' => c.to_string(),
        _ => c.escape_debug().to_string(),
    };
    text.chars().map(escape).collect()
}

/// Quotes an argument for a POSIX shell, if it needs that.
fn quote(argument: &str) -> String {
    if argument.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c)) {
        return argument.to_owned();
    }
    format!("'{}'", escape(argument).replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text_in_a_terminal_and_a_shell() {
        assert_eq!(escape("é \"a\"\u{1b}[2J\u{202e}"), r#"é "a"\u{1b}[2J\u{202e}"#);
        assert_eq!(quote("/tmp/a-1.catalog"), "/tmp/a-1.catalog");
        assert_eq!(quote("ann's $(id)"), r"'ann'\''s $(id)'");
    }
}
