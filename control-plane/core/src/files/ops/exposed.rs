//! The list of private files whose plain text is on Walrus.

use wcdn_proto::pb::admin::v1::{self as admin, ExposureState};
use wcdn_store::files::exposed::{ExposedVersion, VersionPosition};

use super::FileView;
use crate::{
    auth::Caller,
    ops::page::{PageBuilder, invalid_page_token_error},
    publishing::Publishing,
    records::Records,
    refusal::Refusal,
    vaults::ops,
};

/// Maximum number of search steps for one page. No index has only the exposed versions, so a page may end early.
const MAX_STEPS: usize = 50;

/// Returns a page of the exposed versions in the vaults that the caller can access.
pub async fn list(
    records: &Records,
    publishing: &Publishing,
    view: &FileView,
    caller: &Caller,
    request: admin::ListExposedFilesRequest,
) -> Result<admin::ListExposedFilesResponse, Refusal> {
    let store = &records.store;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let vault = match request.vault.as_str() {
        "" => None,
        vault => Some(ops::find(records, caller, vault).await?.id),
    };
    let scope = caller.accessible_vaults(store).await?;
    let encrypts = publishing.encrypts_at_renewal().await?;
    for _ in 0..MAX_STEPS {
        let after = VersionPosition::decode(page.cursor()).ok_or_else(invalid_page_token_error)?;
        let step =
            store.find_exposed_versions(&scope, vault.as_ref(), &after, view.confirmed_epoch());
        let batch = store.in_time(step).await?;
        let mut versions = batch.versions.into_iter();
        if !versions.all(|it| page.push(it.position.token(), to_wire(view, it, encrypts))) {
            break;
        }
        let Some(resume) = batch.resume else {
            page.mark_as_last_page();
            break;
        };
        page.skip(resume.token());
    }
    let (files, next_page_token) = page.finish();
    Ok(admin::ListExposedFilesResponse { files, next_page_token })
}

fn to_wire(view: &FileView, version: ExposedVersion, encrypts: bool) -> admin::ExposedFile {
    let ExposedVersion { position, vault_name, content, state, end_epoch } = version;
    let state = match state {
        ExposureState::Scheduled if !encrypts => ExposureState::Renewing,
        state => state,
    };
    admin::ExposedFile {
        id: position.file.id,
        vault: vault_name,
        name: String::from_utf8_lossy(&position.file.name).into_owned(),
        version: position.number,
        content_id: content.map(|id| id.to_string()).unwrap_or_default(),
        state: state.into(),
        end_epoch,
        ends_at_ms: view.expiry_ms(end_epoch),
    }
}
