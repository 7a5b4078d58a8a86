//! `wcdn files delete-version`.

use wcdn_proto::pb::admin::v1::DeleteVersionRequest;

use super::batch::print_remaining;
use crate::{
    args::WaitArgs,
    client::{Admin, Client},
    commands::confirm::confirm,
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, print_warning},
    receipt,
};

const CALL_LABEL: &str = "the version deletion";

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    request: DeleteVersionRequest,
    yes: bool,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let number = request.number;
    if !yes {
        let question = format!("This permanently deletes version {number} of {}.", request.file);
        confirm(&question, "cancelled; nothing was deleted")?;
    }
    let rpc = async |admin: &mut Admin, request| admin.files.delete_version(request).await;
    let mut response = client.call(CALL_LABEL, request, rpc).await?;
    print_warning(&response.warning);
    if !output.is_quiet() {
        for content in &mut response.remaining {
            content.file = format!("version {number} of {}", content.file);
        }
        print_remaining(&response.remaining);
    }
    let change = client.present(CALL_LABEL, response.change, "no change")?;
    receipt::committed(client, output, change, wait).await
}
