//! Retries of failed uploads.

use wcdn_proto::pb::admin::v1::{self as admin, VersionState};

use crate::{auth::Caller, files, records::Records, refusal::Refusal, vaults};

/// Queues the retained uploads of a file or a vault again.
///
/// # Errors
/// [`Refusal::NotRetained`] if the file has failed and its bytes are gone.
pub async fn requeue_retained_uploads(
    records: &Records,
    caller: &Caller,
    request: admin::RetryUploadsRequest,
) -> Result<admin::RetryUploadsResponse, Refusal> {
    let (vault, file) = match (request.file.as_str(), request.vault.as_str()) {
        ("", "") => return Err(Refusal::invalid("file", "is empty; set either file or vault")),
        ("", vault) => (vaults::ops::find(records, caller, vault).await?.id, None),
        (file, vault) => {
            let file = files::ops::find(records, caller, file).await?;
            if !vault.is_empty() {
                return Err(Refusal::invalid("vault", "cannot be combined with file"));
            }
            (file.vault.clone(), Some(file))
        }
    };
    let (store, author) = (&records.store, caller.author());
    let queued = store.retry_uploads(&vault, file.as_ref().map(|it| &it.id), &author).await?;
    match file {
        Some(file) if queued == 0 && file.current.stored.state == VersionState::Failed => {
            Err(Refusal::NotRetained { name: file.name.to_string() })
        }
        _ => Ok(admin::RetryUploadsResponse { queued }),
    }
}
