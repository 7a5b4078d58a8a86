//! The `?force` parameter of requests that can change a file of a deploy.

use serde::Deserialize;
use utoipa::IntoParams;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ForceQuery {
    /// Apply the request even to files that a site's live deploy uses. This can break the site. For a move, a
    /// rollback or the deletion of a version, it also overrides `LAST_STORED_COPY`.
    #[serde(default)]
    #[param(required = false)]
    pub(crate) force: bool,
}
