//! Output for commands that change what a file name resolves to: the result, then its propagation to edges.

use std::io;

use wcdn_proto::pb::admin::v1::Change;

use crate::{
    args::WaitArgs, client::Client, failure::Failure, outcome::CommandOutcome, output::Output,
    receipt,
};

/// Prints a command's result, then the change sent to edges, if any, and its receipt if the user asked to wait.
///
/// JSON output is a single document, which is the receipt when waiting. Quiet output is the object's ID.
pub(super) async fn report_change(
    client: &mut Client,
    output: &Output,
    change: Option<Change>,
    wait: &WaitArgs,
    show: impl FnOnce(Option<&Change>) -> io::Result<()>,
) -> Result<CommandOutcome, Failure> {
    let is_awaited = wait.wait && change.is_some();
    if !(output.is_json() && is_awaited) {
        show(change.as_ref())?;
    }
    let Some(change) = change else { return Ok(CommandOutcome::Done) };
    if !output.is_quiet() {
        receipt::announce(output, &change, is_awaited)?;
    }
    if !is_awaited {
        return Ok(CommandOutcome::Done);
    }
    receipt::settled(client, output, &change.id, wait, Some(&change)).await
}
