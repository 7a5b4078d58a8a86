//! The REST handler that deletes one version of a file.

use axum::response::Response;
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::purge::Purged;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    purge::purged_with_warning,
    server::{error::Problem, force::ForceQuery, id::PathParams, request::ApiCall},
};

/// Delete a version of a file permanently
///
/// Edges stop serving the version by name, and purge its content unless the same content is still in use. The content stays
/// on Walrus until its storage expires. The current version is rejected with `VERSION_CURRENT`. To see which edges have
/// applied the deletion, get its receipt from `GET /purges/{id}`.
#[utoipa::path(delete, path = "/files/{id}/versions/{version}", tag = "files", operation_id = "deleteVersion",
    params(("id" = String, Path, description = "File ID, or the file's path as `vault/name` with each slash encoded as %2F."),
        ("version" = u32, Path, description = "Version number."), ForceQuery),
    responses((status = 202, body = Purged, headers(("location" = String)))))]
pub(crate) async fn delete(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Response, Problem> {
    let (caller, ForceQuery { force }) = call.admit_asking(Operation::DeleteVersion).await?;
    let (file, version) = path.read()?;
    let invalid = |_| Refusal::invalid("version", "must be a version number, such as 2");
    let number: u32 = version.parse().map_err(invalid)?;
    let request = admin::DeleteVersionRequest { file, number, force };
    let response = call.services.run(&caller, request).await?;
    let warning = Some(response.warning).filter(|text| !text.is_empty());
    Ok(purged_with_warning(admin::PurgeResponse { change: response.change, matched: 0 }, warning))
}
