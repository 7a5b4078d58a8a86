//! The Resolve stage: turns a host and a path into a resource, a generated response or an error.
//!
//! Each kind of URL has a module that implements [`Resolver`], and an arm in [`resolver_for`]. [`super::path::parse`] tells the kinds apart.
//! If a resolver parses the path itself, [`super::admission::pass`] must keep the path for it. A URL with an ID goes through
//! [`by_id`], which applies the rules of the ID's vault.

mod blob;
mod by_id;
mod ipfs;
mod named;
mod object;
mod quilt_file;
mod quilt_listing;
pub(super) mod resolver;
mod status;

use self::{
    blob::BlobUrl, by_id::IdUrl, ipfs::IpfsUrl, named::NamedUrl, object::ObjectUrl,
    quilt_file::QuiltFileUrl, quilt_listing::QuiltListingUrl, resolver::Resolver,
    status::StatusUrl,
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
        Target::Blob(id) | Target::ByteRange(id) => with_id(edge, request, BlobUrl(id)),
        Target::Patch(id) => with_id(edge, request, QuiltFileUrl::by_patch_id(edge, request, *id)),
        Target::QuiltFile { quilt, identifier } => {
            with_id(edge, request, QuiltFileUrl::by_identifier(edge, request, *quilt, identifier))
        }
        Target::QuiltPatches(quilt) => {
            with_id(edge, request, QuiltListingUrl::new(edge, request, *quilt))
        }
        Target::Object(id) => with_id(edge, request, ObjectUrl::new(edge, request, *id)),
        Target::Ipfs => with_id(edge, request, IpfsUrl::new(edge, request)?),
        Target::Named => Box::new(NamedUrl::new(edge, request)?),
        Target::Status => Box::new(StatusUrl),
    })
}

fn with_id<'a>(
    edge: &'a Edge,
    request: &'a Request,
    url: impl Resolver + 'a,
) -> Box<dyn Resolver + 'a> {
    Box::new(IdUrl::new(edge, request, url))
}
