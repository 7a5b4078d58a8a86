//! A question to whoever sits at a terminal.

use std::io::{self, IsTerminal as _, Write as _};

use crate::{failure::Failure, text::plain};

/// Asks whether something is meant. Scripts are never asked.
///
/// # Errors
/// [`Failure::Declined`], which tells what was not done.
pub(super) fn confirm(question: &str, otherwise: &str) -> Result<(), Failure> {
    let (stdin, mut stderr) = (io::stdin(), io::stderr());
    if !stdin.is_terminal() || !stderr.is_terminal() {
        return Ok(());
    }
    write!(stderr, "{} Continue? [y/N] ", plain(question))?;
    stderr.flush()?;
    let mut answer = String::new();
    stdin.read_line(&mut answer)?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::Declined { told: otherwise.to_owned() }),
    }
}
