//! The Resolve stage: turns a host and a path into a resource, a generated response or an error.
//!
//! Each kind of URL has a module that implements [`Resolver`], and an arm in [`resolver_for`]. [`super::path::parse`] tells the kinds apart.
//! If a resolver parses the path itself, [`super::admission::pass`] must keep the path for it.

mod blob;
mod ipfs;
mod named;
mod object;
mod quilt_file;
mod quilt_listing;
pub(super) mod resolver;
mod status;

use self::{
    blob::BlobUrl, ipfs::IpfsUrl, named::NamedUrl, object::ObjectUrl, quilt_file::QuiltFileUrl,
    quilt_listing::QuiltListingUrl, resolver::Resolver, status::StatusUrl,
};
use super::{
    authorize::AuthorizedUrl, context::Edge, error::ServeError, path::Target, request::Request,
};

/// Returns the resolver for a URL. Does no I/O.
pub(super) fn resolver_for<'a>(
    edge: &'a Edge,
    request: &'a Request,
    url: &'a AuthorizedUrl,
) -> Result<Box<dyn Resolver + 'a>, ServeError> {
    Ok(match url.target() {
        Target::Blob(id) | Target::ByteRange(id) => Box::new(BlobUrl(id)),
        Target::Patch(id) => Box::new(QuiltFileUrl::by_patch_id(edge, request, *id)),
        Target::QuiltFile { quilt, identifier } => {
            Box::new(QuiltFileUrl::by_identifier(edge, request, *quilt, identifier))
        }
        Target::QuiltPatches(quilt) => Box::new(QuiltListingUrl::new(edge, request, *quilt)),
        Target::Object(id) => Box::new(ObjectUrl::new(edge, request, *id)),
        Target::Named => Box::new(NamedUrl::new(edge, request)?),
        Target::Ipfs => Box::new(IpfsUrl::new(edge, request)?),
        Target::Status => Box::new(StatusUrl),
    })
}
