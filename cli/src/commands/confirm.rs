//! Interactive confirmation prompt.

use std::io::{self, IsTerminal as _, Write as _};

use crate::{failure::Failure, text::plain};

/// Prompts for confirmation on a terminal. Succeeds without a prompt when not interactive.
///
/// # Errors
/// [`Failure::Declined`] with `decline_message` if the user declines.
pub(super) fn confirm(question: &str, decline_message: &str) -> Result<(), Failure> {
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
        _ => Err(Failure::Declined { told: decline_message.to_owned() }),
    }
}
