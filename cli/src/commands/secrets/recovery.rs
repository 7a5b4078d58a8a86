//! The recovery code of an encrypted vault: a private key that people write down.

use std::{
    fs::OpenOptions,
    io::{self, IsTerminal as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use crate::{
    failure::{Failure, SecrecyError},
    secrecy::PrivateKey,
};

/// What begins every code, and digits of each group behind it.
const BEGIN: &str = "AGE-SECRET-KEY-1";
const GROUP: usize = 6;

/// How often somebody may mistype what they have written down.
const TRIES: usize = 3;

/// Tells the code: into a new file if one is named, else on the terminal, until whoever sits there shows that it is written down.
///
/// # Errors
/// If nobody has it then; and [`SecrecyError::NoTerminal`].
pub(super) fn tell(key: &PrivateKey, file: Option<&Path>) -> Result<(), Failure> {
    if let Some(path) = file {
        let written = write(key, path);
        let path = path.to_owned();
        return Ok(written.map_err(|cause| SecrecyError::NotWritten { path, cause })?);
    }
    let mut stderr = io::stderr();
    if !io::stdin().is_terminal() || !stderr.is_terminal() {
        return Err(SecrecyError::NoTerminal.into());
    }
    let code = grouped(&key.expose());
    write!(
        stderr,
        "Recovery code for this vault (it will not be shown again):\n\n  {code}\n\nWrite it down. If you lose \
         both this code and your identity file, you cannot decrypt the files in the vault, and the operator \
         cannot recover them.\n"
    )?;
    let last = code.rsplit(' ').next().unwrap_or_default();
    for _ in 0..TRIES {
        if line("To confirm, type the last group of the code: ")?.trim().eq_ignore_ascii_case(last)
        {
            return Ok(());
        }
    }
    Err(Failure::Declined {
        told: "the recovery code was not confirmed; nothing was changed".to_owned(),
    })
}

/// Reads a code: asked for on a terminal, else from standard input.
pub(super) fn ask() -> Result<PrivateKey, Failure> {
    let code = line("Recovery code: ")?;
    Ok(code.parse().map_err(|_| SecrecyError::NoCode)?)
}

fn write(key: &PrivateKey, path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    writeln!(file, "{}", key.expose())?;
    file.sync_all()
}

/// A line from standard input; only a terminal is shown the question.
fn line(question: &str) -> io::Result<String> {
    let stdin = io::stdin();
    if stdin.is_terminal() {
        let mut stderr = io::stderr();
        write!(stderr, "{question}")?;
        stderr.flush()?;
    }
    let mut line = String::new();
    stdin.read_line(&mut line)?;
    Ok(line)
}

/// A code as people copy it.
fn grouped(code: &str) -> String {
    let digits: Vec<char> = code.strip_prefix(BEGIN).unwrap_or(code).chars().collect();
    let groups = digits.chunks(GROUP).map(|group| group.iter().collect::<String>());
    std::iter::once(BEGIN.to_owned()).chain(groups).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_read_as_it_is_shown() {
        let key = PrivateKey::generate();
        let code = grouped(&key.expose());
        assert_eq!(code.split(' ').count(), 11, "{code}");
        assert_eq!(code.parse::<PrivateKey>().unwrap().public(), key.public());
    }
}
