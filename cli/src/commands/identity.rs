//! `wcdn vaults identity`: the user's key pair for encrypted vaults.

use std::path::PathBuf;

use serde::Serialize;

use crate::{encryption::Identity, failure::Failure, outcome::CommandOutcome, output::Output};

#[derive(Debug, Serialize)]
struct IdentityJson {
    recipient: String,
    path: PathBuf,
}

/// Prints the public key and the path of the private key file.
pub(super) fn show(output: &Output) -> Result<CommandOutcome, Failure> {
    let identity = Identity::load_or_create()?;
    let recipient = identity.to_public_key().to_string();
    if output.is_json() {
        output.document(&IdentityJson { recipient, path: identity.path })?;
        return Ok(CommandOutcome::Done);
    }
    output.line(&recipient)?;
    output.remark(&format!(
        "this is your public key; your private key is in {}, so back up that file",
        identity.path.display()
    ))?;
    Ok(CommandOutcome::Done)
}
