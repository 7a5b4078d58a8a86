//! Interactive confirmation prompt.

use std::io::{self, IsTerminal as _, Write as _};

use crate::{failure::Failure, text::plain};

/// Returns whether a user can see and answer a question.
pub(super) fn can_prompt() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Prompts for confirmation on a terminal. Succeeds without a prompt when not interactive.
///
/// # Errors
/// [`Failure::Declined`] with `decline_message` if the user declines.
pub(super) fn confirm(question: &str, decline_message: &str) -> Result<(), Failure> {
    match !can_prompt() || ask(&format!("{question} Continue?"))? {
        true => Ok(()),
        false => Err(Failure::Declined { told: decline_message.to_owned() }),
    }
}

/// Asks a question on the terminal, and returns whether the answer is yes.
pub(super) fn ask(question: &str) -> io::Result<bool> {
    let mut stderr = io::stderr();
    write!(stderr, "{} [y/N] ", plain(question))?;
    stderr.flush()?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
