//! The recovery code of an encrypted vault: a private key that the user writes down.

use std::{
    fs::OpenOptions,
    io::{self, IsTerminal as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use crate::{
    encryption::PrivateKey,
    failure::{EncryptionError, Failure},
};

/// The prefix of every code, and the length of each group of characters after it.
const CODE_PREFIX: &str = "AGE-SECRET-KEY-1";
const CODE_CHARS_PER_GROUP: usize = 6;

/// Attempts that the user gets to confirm the code.
const MAX_CONFIRM_ATTEMPTS: usize = 3;

/// Writes the code to a new file if one is given. Otherwise shows it on the terminal, and has the user confirm it.
///
/// # Errors
/// If the code was neither saved nor confirmed; [`EncryptionError::NoTerminal`] without a file or a terminal.
pub(super) fn save_or_show_recovery_code(
    key: &PrivateKey,
    file: Option<&Path>,
) -> Result<(), Failure> {
    if let Some(path) = file {
        let written = write_code_file(key, path);
        let path = path.to_owned();
        return Ok(written.map_err(|cause| EncryptionError::RecoveryCodeWrite { path, cause })?);
    }
    let mut stderr = io::stderr();
    if !io::stdin().is_terminal() || !stderr.is_terminal() {
        return Err(EncryptionError::NoTerminal.into());
    }
    let code = format_in_groups(&key.expose_secret_text());
    write!(
        stderr,
        "Recovery code for this vault (it will not be shown again):\n\n  {code}\n\nWrite it down. If you lose \
         both this code and your identity file, you cannot decrypt the files in the vault, and the operator \
         cannot recover them.\n"
    )?;
    let last = code.rsplit(' ').next().unwrap_or_default();
    for _ in 0..MAX_CONFIRM_ATTEMPTS {
        if prompt_line("To confirm, type the last group of the code: ")?
            .trim()
            .eq_ignore_ascii_case(last)
        {
            return Ok(());
        }
    }
    Err(Failure::Declined {
        told: "the recovery code was not confirmed; nothing was changed".to_owned(),
    })
}

/// Reads a code from standard input, with a prompt on a terminal.
pub(super) fn read_code() -> Result<PrivateKey, Failure> {
    let code = prompt_line("Recovery code: ")?;
    Ok(code.parse().map_err(|_| EncryptionError::InvalidRecoveryCode)?)
}

fn write_code_file(key: &PrivateKey, path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    writeln!(file, "{}", key.expose_secret_text())?;
    file.sync_all()
}

/// Reads a line from standard input. The prompt is shown only on a terminal.
fn prompt_line(prompt: &str) -> io::Result<String> {
    let stdin = io::stdin();
    if stdin.is_terminal() {
        let mut stderr = io::stderr();
        write!(stderr, "{prompt}")?;
        stderr.flush()?;
    }
    let mut line = String::new();
    stdin.read_line(&mut line)?;
    Ok(line)
}

/// Splits a code into groups that are easy to copy by hand.
fn format_in_groups(code: &str) -> String {
    let digits: Vec<char> = code.strip_prefix(CODE_PREFIX).unwrap_or(code).chars().collect();
    let groups = digits.chunks(CODE_CHARS_PER_GROUP).map(|group| group.iter().collect::<String>());
    std::iter::once(CODE_PREFIX.to_owned()).chain(groups).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_code_parses_in_its_displayed_format() {
        let key = PrivateKey::generate();
        let code = format_in_groups(&key.expose_secret_text());
        assert_eq!(code.split(' ').count(), 11, "{code}");
        assert_eq!(code.parse::<PrivateKey>().unwrap().to_public_key(), key.to_public_key());
    }
}
