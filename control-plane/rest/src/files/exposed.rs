//! The route that lists private files whose plain text is on Walrus.

use axum::Json;
use wcdn_core::auth::Operation;
use wcdn_json::{Page, files::ExposedFile};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, read::list_query, request::ApiCall};

list_query! {
    /// Filter and page of the list.
    pub(crate) struct ExposedQuery {
        /// Only return files in the vault with this ID or name.
        #[serde(default)]
        #[param(required = false)]
        vault: String,
    }
}

/// List exposed files
///
/// Returns the versions in vaults that are not public whose plain text anyone can read from Walrus, sorted by vault, file
/// name and version. A version that a renewal has encrypted is listed until its plain text expires. A page can be empty
/// although another page follows.
#[utoipa::path(get, path = "/exposed-files", tag = "files", operation_id = "listExposedFiles",
    params(ExposedQuery),
    responses((status = 200, body = Page<ExposedFile>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<ExposedFile>>, Problem> {
    let (caller, ExposedQuery { cursor, limit, vault }) =
        call.admit_asking(Operation::ListExposedFiles).await?;
    let request = admin::ListExposedFilesRequest { page_size: limit.0, page_token: cursor, vault };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.files, list.next_page_token)))
}
