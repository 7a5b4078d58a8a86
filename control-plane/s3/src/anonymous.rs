//! Unsigned GET and HEAD of a public object, which redirect to an edge.

use std::net::IpAddr;

use axum::response::Response;
use http::{
    Method,
    header::{ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, LOCATION},
    request::Parts,
};
use wcdn_core::{
    s3::{
        anonymous::{ReadLimiter, edge_url},
        error::{S3Code, S3Result},
    },
    services::Services,
};

use crate::{
    auth,
    limiter::LookupLimiter,
    request::Query,
    response::{self, set_header},
    target::Target,
};

/// Maximum number of reads that wait for their lookup.
const MAX_QUEUED: usize = 2048;

/// Parameters that request something other than the current object. Others, such as `?width=64`, are for the edge.
const SUBRESOURCES: [&str; 9] = [
    "acl",
    "attributes",
    "legal-hold",
    "partNumber",
    "retention",
    "tagging",
    "torrent",
    "uploadId",
    "versionId",
];

/// The handler of unsigned reads, with its limits.
pub(crate) struct Redirector {
    rate: ReadLimiter,
    lookups: LookupLimiter,
}

/// Rejects an unsigned read of an old version. The bucket is not looked up, so the error reveals nothing about it.
pub(crate) fn reject_old_version(parts: &Parts, target: &Target, query: &Query) -> S3Result<()> {
    let names_version = query.get("versionId").is_some_and(|version| version != "null");
    if names_version && is_unsigned_read(parts, target, query) {
        return Err(S3Code::AccessDenied.error(
            "old versions need an API key, and S3 does not serve them; request the file from an edge \
             with ?version=N and the x-api-key header",
        ));
    }
    Ok(())
}

fn is_unsigned_read(parts: &Parts, target: &Target, query: &Query) -> bool {
    (parts.method == Method::GET || parts.method == Method::HEAD)
        && !target.key.is_empty()
        && auth::is_unsigned(&parts.headers, query)
}

/// Returns whether a request is an unsigned read that an edge could serve.
pub(crate) fn is_read(parts: &Parts, target: &Target, query: &Query) -> bool {
    is_unsigned_read(parts, target, query)
        && !query
            .iter()
            .any(|(name, _)| SUBRESOURCES.contains(&name) || name.starts_with("response-"))
}

impl Redirector {
    pub(crate) fn new(services: &Services) -> Self {
        Self { rate: ReadLimiter::new(&services.limits), lookups: LookupLimiter::new(MAX_QUEUED) }
    }

    /// Returns the redirect, or `None` if the bucket is not public.
    pub(crate) async fn redirect(
        &self,
        services: &Services,
        target: &Target,
        query: Option<&str>,
        address: Option<IpAddr>,
        request_id: &str,
    ) -> S3Result<Option<Response>> {
        self.rate.check(address).await?;
        let lookup = edge_url(&services.s3, &services.file_view, &target.bucket, &target.key);
        let Some(url) = self.lookups.run(lookup).await? else { return Ok(None) };
        let url = match query {
            None | Some("") => url,
            Some(query) => format!("{url}?{query}"),
        };
        // SDKs that do not follow redirects show this message.
        let message = format!("edges serve public objects; sign the request, or use {url}");
        let mut response = response::error(&S3Code::TemporaryRedirect.error(message), request_id);
        set_header(&mut response, LOCATION, &url);
        set_header(&mut response, CACHE_CONTROL, "max-age=60");
        set_header(&mut response, ACCESS_CONTROL_ALLOW_ORIGIN, "*");
        Ok(Some(response))
    }
}
