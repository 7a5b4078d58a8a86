//! Waiting until edges serve a file.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use tokio_stream::StreamExt as _;
use wcdn_core::{auth::Caller, files::ops, uploads};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, request::ApiCall};

/// How long a request waits for edges to learn the name of a stored file. An edge that is down must not delay every request.
const NAME_PROPAGATION_TIMEOUT: Duration = Duration::from_secs(2);

/// Waits until every region has the file, storing fails or `wait` elapses, and returns the file's latest state.
pub(super) async fn wait_until_served(
    call: &ApiCall,
    caller: &Caller,
    mut file: admin::File,
    wait: Duration,
) -> Result<admin::File, Problem> {
    let deadline = Instant::now() + wait;
    let request = admin::WatchFileRequest { file: file.id.clone() };
    let services = &call.services;
    let watch = call.services.run(caller, request);
    let mut responses = watch.await?;
    while let Ok(Some(next)) = timeout_at(deadline, responses.next()).await {
        file = next?.file.unwrap_or(file);
    }
    // Edges learn the name a moment after the blob. The file's state is known by now, so an error only ends this wait.
    let name_published = async {
        let mut accepted = uploads::ops::AcceptedFiles::default();
        accepted.push(
            &services.file_view,
            caller,
            &ops::find(&services.records, caller, &file.id).await?,
        );
        uploads::ops::until_served(
            &services.records,
            &services.nodes,
            &services.file_view,
            caller,
            &accepted,
        )
        .await
    };
    drop(
        timeout_at(
            deadline.min(Instant::now() + NAME_PROPAGATION_TIMEOUT),
            Box::pin(name_published),
        )
        .await,
    );
    Ok(file)
}
