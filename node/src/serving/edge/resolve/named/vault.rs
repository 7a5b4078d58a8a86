//! Files in a vault, by exact name.

use std::{ops::ControlFlow, sync::Arc};

use http::{HeaderValue, StatusCode};
use wcdn_site::file_name_of_key;
use wcdn_types::{image::ImageQuery, pb::edge::v1::FindNamesRequest};

use super::state::{NamedUrlRequest, ResolutionStep};
use crate::{
    edge::{
        authorize::{
            self, Identity,
            vault::{FileAccess, ResponseAudience, VaultAccess, redirect_base},
        },
        error::ServeError,
        named_headers::HeaderOverrides,
        named_path,
        resolve::resolver::{Generated, Resolution, redirect_response},
        resource::{Resource, ResourceKind, overrides, stored_headers, vault_file::VaultFile},
    },
    names::{FileVersion, NameResolution, VaultSettings},
};

/// A request that may look up names in a vault.
pub(super) struct AuthorizedRequest<'a> {
    pub(super) named_request: &'a NamedUrlRequest<'a>,
    pub(super) vault: Arc<VaultSettings>,
    pub(super) access: VaultAccess,
}

/// The file that a name or a site's rules select.
pub(super) struct SelectedFile {
    pub(super) file: Arc<FileVersion>,
    pub(super) access: FileAccess,
    pub(super) status: StatusCode,
    pub(super) overrides: Option<Box<HeaderOverrides>>,
    /// Whether it is the target of a rewrite or a 404 page.
    pub(super) is_fallback: bool,
    /// See [`VaultFile::has_date`].
    pub(super) has_date: bool,
}

impl AuthorizedRequest<'_> {
    /// Routes a request to a vault that is not a website.
    pub(super) fn route_file_request(self) -> Result<ResolutionStep, ServeError> {
        let name = &*file_name_of_key(self.named_request.path.name());
        if named_path::has_empty_segment(name) {
            return Err(named_path::INVALID_SEGMENT_ERROR.into());
        }
        let access = self.access.to_file(self.named_request, name, false);
        let access = access.filter(|_| !name.is_empty()).ok_or_else(ServeError::nameless)?;
        match self.named_request.view.find_file(&self.vault, name) {
            NameResolution::Found(file) => self.into_resource(SelectedFile {
                file,
                access,
                status: StatusCode::OK,
                overrides: None,
                is_fallback: false,
                has_date: true,
            }),
            NameResolution::NotFound => {
                self.recheck_paths(vec![name.to_owned()]).ok_or_else(ServeError::nameless)
            }
            NameResolution::Unknown => Ok(self.lookup_paths(vec![name.to_owned()])),
        }
    }

    /// Returns the step that confirms that these paths are absent, or `None` to respond with the cached 404.
    pub(super) fn recheck_paths(&self, paths: Vec<String>) -> Option<ResolutionStep> {
        let named = self.named_request;
        let is_due = paths.iter().any(|path| named.view.should_recheck(path));
        is_due.then(|| ResolutionStep::Recheck(FindNamesRequest { paths, ..named.base_lookup() }))
    }

    pub(super) fn lookup_paths(&self, paths: Vec<String>) -> ResolutionStep {
        ResolutionStep::Lookup(FindNamesRequest { paths, ..self.named_request.base_lookup() })
    }

    /// Returns the resource for a file, or for the version of it that the query selects.
    pub(super) fn into_resource(
        self,
        selected: SelectedFile,
    ) -> Result<ResolutionStep, ServeError> {
        let Self { named_request, vault, .. } = self;
        let SelectedFile { file, access, status, overrides, is_fallback, has_date } = selected;
        // On a site's host name, the query belongs to the site's own pages.
        let query = named_request.query_string().filter(|_| named_request.request.site.is_none());
        // A signed URL serves only the current version: older ones may have been replaced for a reason.
        let version =
            named_path::version_from_query(query).filter(|_| named_request.path.link.is_none());
        let file = match version.filter(|number| *number != file.version) {
            None => file,
            Some(_) if !access.includes_old_versions(&vault) => return Err(ServeError::nameless()),
            Some(version) => match named_request.view.find_version(&file, version) {
                NameResolution::Found(file) => file,
                NameResolution::NotFound => return Err(ServeError::nameless()),
                NameResolution::Unknown => {
                    let file = file.id.to_string();
                    let names_query =
                        FindNamesRequest { file, version, ..named_request.base_lookup() };
                    return Ok(ResolutionStep::Lookup(names_query));
                }
            },
        };
        let identity = Identity::of_file(&file);
        if file.encryption.is_some() {
            // The key of a blocked file is not requested.
            authorize::content(named_request.edge, named_request.request, &identity)?;
        }
        let key = match named_request.content_key(&vault, &file, named_request.path.name())? {
            ControlFlow::Continue(key) => key,
            ControlFlow::Break(names_query) => return Ok(ResolutionStep::Lookup(names_query)),
        };
        let overrides = stored_headers::merge(overrides, &file, is_fallback);
        let overrides = overrides::with_content_disposition(
            overrides,
            named_request.path.name(),
            query,
            status,
        );
        let is_signed_url = named_request.path.link.is_some();
        let mut resolved = VaultFile {
            vault,
            file,
            key,
            status,
            access,
            is_signed_url,
            overrides: overrides.map(Arc::from),
            has_date: has_date && status == StatusCode::OK,
            image: None,
            image_warning: None,
        };
        let token = named_request.path.link.as_deref();
        resolved.select_image(named_request.edge, named_request.request, token)?;
        let resource = Resource::new(identity, ResourceKind::Vault(resolved));
        Ok(ResolutionStep::Done(Resolution::Resource(resource)))
    }

    /// Redirects to another path in the vault, or to another site. A path in the vault keeps the URL prefix, including
    /// a signature.
    pub(super) fn redirect(
        &self,
        to: &str,
        status: StatusCode,
        audience: ResponseAudience,
    ) -> Result<ResolutionStep, ServeError> {
        let edge = self.named_request.edge;
        let base = match to.starts_with('/') {
            true => redirect_base(self.named_request, &self.vault, to),
            false => "".into(),
        };
        let mut location = format!("{base}{to}");
        // A rule whose target has its own query drops the viewer's, and the target would be the original.
        if self.vault.resizes_images()
            && let Some(query) = self.named_request.query_string()
        {
            ImageQuery::carry_over(query, &mut location);
        }
        let to =
            HeaderValue::try_from(location.into_bytes()).map_err(|_| ServeError::nameless())?;
        let cache_control = audience.cache_control(&self.vault, &edge.names, true);
        let result = Ok(redirect_response(to, status, cache_control).into());
        let generated = Generated { result, vault: Some(Arc::clone(&self.vault)) };
        Ok(ResolutionStep::Done(Resolution::Generated(Box::new(generated))))
    }
}
