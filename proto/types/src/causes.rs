//! Formatting of an error together with its sources.

use std::{error::Error, iter::successors};

/// Formats an error and its sources on one line, separated by colons. Omits a source whose text is already
/// there, because many libraries include the source in their own message.
pub fn with_causes(error: &dyn Error) -> String {
    let causes = successors(error.source(), |&cause| cause.source()).map(ToString::to_string);
    causes.fold(error.to_string(), |text, cause| {
        if text.contains(&cause) { text } else { format!("{text}: {cause}") }
    })
}
