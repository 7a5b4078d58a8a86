//! `wcdn files retry`: queues failed uploads again.

use serde_json::json;
use wcdn_proto::pb::admin::v1::RetryUploadsRequest;

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    text::count,
};

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    files: Vec<String>,
    vault: Option<String>,
) -> Result<CommandOutcome, Failure> {
    let file_request = |file| RetryUploadsRequest { file, vault: String::new() };
    let vault_request = |vault| RetryUploadsRequest { file: String::new(), vault };
    let mut queued = 0;
    for request in files.into_iter().map(file_request).chain(vault.map(vault_request)) {
        let rpc = async |admin: &mut Admin, request| admin.files.retry_uploads(request).await;
        queued += client.call("the retry", request, rpc).await?.queued;
    }
    if output.is_json() {
        output.document(&json!({"queued": queued}))?;
    } else if queued == 0 {
        output.remark("no failed uploads to retry")?;
    } else {
        let uploads = count(queued, "upload");
        output.remark(&format!("{uploads} queued; `wcdn files list` shows the progress"))?;
    }
    Ok(CommandOutcome::Done)
}
