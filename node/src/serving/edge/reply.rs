//! A response before the headers and the accounting that all responses share.

use http::Response;

use super::{
    body::Body,
    context::Edge,
    error::ServeError,
    resource::{BilledFile, Resource, id_file::IdVault},
    response::CacheResult,
    response_headers::Hit,
};
use crate::{content::ServedFrom, event_log::guard::BlocklistGuard};

/// A response, and the data that is counted and logged for it.
pub(super) struct Reply {
    pub(super) response: Response<Body>,
    /// The prebuilt headers of a memory hit, which precede those in `response`.
    pub(super) hit: Option<Hit>,
    pub(super) source: ServedFrom,
    pub(super) result: Option<CacheResult>,
    /// The content that the response is counted for, and whose block cuts it.
    pub(super) guard: Option<BlocklistGuard>,
    pub(super) file: Option<BilledFile>,
    /// Whether the vaults that have the requested ID all declined to serve it.
    pub(super) is_declined: bool,
    /// Whether the response depends on `Accept-Encoding`.
    pub(super) varies_by_encoding: bool,
    /// Whether the response depends on `Accept`.
    pub(super) varies_by_accept: bool,
}

/// A generated page with an `ETag`. Its body is rendered on demand, so that a 304 needs no cache memory.
pub(super) struct Page {
    /// The reply, without its body.
    pub(super) head: Reply,
    pub(super) render_body: RenderFn,
}

type RenderFn = Box<dyn FnOnce(&Edge) -> Result<Body, ServeError> + Send + Sync>;

impl Page {
    /// Returns the complete reply.
    pub(super) fn render(self, edge: &Edge) -> Result<Reply, ServeError> {
        let Self { mut head, render_body } = self;
        *head.response.body_mut() = render_body(edge)?;
        Ok(head)
    }
}

impl From<Response<Body>> for Reply {
    fn from(response: Response<Body>) -> Self {
        Self {
            response,
            hit: None,
            source: ServedFrom::Edge,
            result: None,
            guard: None,
            file: None,
            is_declined: false,
            varies_by_encoding: false,
            varies_by_accept: false,
        }
    }
}

impl Reply {
    /// Adds the headers of the resource's URL, and bills the response to its file.
    pub(super) fn set_resource(&mut self, resource: Resource) {
        resource.add_url_headers(self.response.headers_mut());
        self.varies_by_accept = resource.image().is_some_and(|image| image.varies_by_accept);
        self.is_declined = matches!(resource.id_vault, IdVault::Declined);
        self.file = resource.into_billed_file();
    }
}
