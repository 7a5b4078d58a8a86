//! Errors on the host names of sites, and their HTML pages.

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode, header::ACCEPT};
use wcdn_site::UnsupportedCause;
use wcdn_types::pb::edge::v1::{Restriction, WalrusSiteProblem};

use super::{Code, ServeError};
use crate::edge::html::escape_html;

impl ServeError {
    /// Returns the text for the viewer.
    pub(in crate::edge) fn message(&self) -> &str {
        &self.message
    }

    /// Neither a site nor a vault is served at the request's host name.
    pub(in crate::edge) fn site_not_found() -> Self {
        let message = "nothing is served at this host name; check the address, publish a site with `wcdn deploy`, \
            or check a custom domain with `wcdn domains list`";
        Self::new(Code::SiteNotFound, message)
    }

    /// Returns the error for an ID that an edge with `content.only = "own"` does not serve.
    pub(in crate::edge) fn not_own() -> Self {
        let message = "this edge serves by ID only pinned content and the stored files of public vaults; import the blob \
            into a public vault, or fetch it from a Walrus aggregator";
        Self::new(Code::NotServedHere, message)
    }

    /// Returns the error for content that this deployment first stored, and that is not public.
    pub(in crate::edge) fn withdrawn() -> Self {
        let message = "this ID has content that is deleted or not public; request a private file by its signed URL";
        Self::new(Code::NotServedHere, message)
    }

    /// Returns the error for an ID that an incomplete ID index lacks.
    pub(in crate::edge) fn ids_not_loaded() -> Self {
        let message =
            "the edge has not loaded the IDs of all files from its control plane; try again later";
        Self::new(Code::Unconfirmed, message)
    }

    /// Returns the error for a suspension or a traffic cap, if there is one.
    pub(in crate::edge) fn restricted(restriction: Restriction) -> Option<Self> {
        /// Short, because a cap can be raised at any time.
        const RETRY_AFTER_S: Option<u64> = Some(60);
        let (code, retry_after) = match restriction {
            Restriction::Unspecified => return None,
            Restriction::Suspended => (Code::Suspended, None),
            Restriction::SiteTrafficCap => (Code::SiteTrafficCap, RETRY_AFTER_S),
            Restriction::VaultTrafficCap => (Code::VaultTrafficCap, RETRY_AFTER_S),
            Restriction::OwnerTrafficCap => (Code::OwnerTrafficCap, RETRY_AFTER_S),
        };
        Some(Self { retry_after, ..Self::new(code, restriction.message()) })
    }

    /// A site has no file, rule or 404 page for the path.
    pub(in crate::edge) fn site_file_not_found() -> Self {
        Self::new(Code::NameNotFound, "this site has no file at this path")
    }

    /// A site's rule for the path cannot be applied.
    pub(in crate::edge) fn unsupported_rule(cause: UnsupportedCause) -> Self {
        let message = format!(
            "this site's rule for the path {cause}, so the CDN cannot apply it; the site's owner \
             must change or remove the rule"
        );
        Self::new(Code::UnsupportedRule, message)
    }

    /// A site's manifest cannot be loaded.
    pub(in crate::edge) fn manifest_unavailable() -> Self {
        let message = "the edge cannot load this site's list of files from its control plane; try again later";
        Self::new(Code::NameUnresolved, message)
    }

    /// No control plane returned a file that is not on Walrus yet.
    pub(in crate::edge) fn pending_unavailable() -> Self {
        let message = "the file is not on Walrus yet, and the edge cannot read it from its control plane; try again later";
        Self::new(Code::NameUnresolved, message)
    }

    /// The edge does not know yet which host names are sites.
    pub(in crate::edge) fn sites_not_loaded() -> Self {
        let message =
            "the edge has not loaded the list of sites from its control plane yet; try again later";
        Self::new(Code::NameUnresolved, message)
    }

    /// The subdomain cannot name a Walrus Site.
    pub(in crate::edge) fn invalid_walrus_site_name() -> Self {
        let message = "this host name contains neither a valid SuiNS name nor a base36 object ID; check the address";
        Self::new(Code::SiteNotFound, message)
    }

    /// A control plane reported why the host name serves no Walrus Site.
    pub(in crate::edge) fn walrus_site_problem(problem: WalrusSiteProblem) -> Self {
        use WalrusSiteProblem as Problem;
        let unresolved = |message| Self::new(Code::NameUnresolved, message);
        let message = match problem {
            Problem::Loading => {
                return unresolved("this site is still being loaded from Sui; try again shortly");
            }
            Problem::Unavailable | Problem::Unspecified => {
                return unresolved(
                    "this site cannot be loaded from Sui right now; try again later",
                );
            }
            Problem::NameNotFound => "this SuiNS name is not registered; check the address",
            Problem::NameExpired => "this SuiNS name has expired; its owner must renew it",
            Problem::NameWithoutSite => {
                "this SuiNS name does not point to a Walrus Site; its owner must link it to one"
            }
            Problem::ObjectNotFound => {
                "the Sui object for this host name does not exist or was deleted; check the address"
            }
            Problem::NotASite => {
                "the Sui object for this host name is not a Walrus Site; check the address"
            }
            Problem::NotAllowed => {
                "the CDN operator does not allow this Walrus Site; use another portal"
            }
            Problem::TooLarge => {
                "this Walrus Site exceeds the CDN's limit on the number of files or the size of their metadata; use another portal"
            }
        };
        Self::new(Code::SiteNotFound, message)
    }

    /// A Walrus Site's file refers to a blob that Walrus does not have.
    pub(in crate::edge) fn blob_expired() -> Self {
        let message = "this file is no longer available because its storage on Walrus expired or was deleted; the site's \
            owner must publish it again";
        Self::new(Code::BlobNotFound, message)
    }

    /// A Walrus Site's blob is missing, and an update that the edge does not have yet may have replaced it.
    pub(in crate::edge) fn site_update_pending() -> Self {
        let message = "this file was not found on Walrus, and the edge could not load the site's latest version from \
            Sui; try again shortly";
        Self::new(Code::NameUnresolved, message)
    }

    /// A Walrus Site's file does not have the digest that its owner recorded.
    pub(in crate::edge) fn hash_mismatch() -> Self {
        let message = "this file does not match the SHA-256 hash recorded on Sui, so the edge does not serve it; if the \
            error persists, the site's owner must publish the file again";
        Self::new(Code::OriginsFailed, message)
    }

    /// The SHA-256 check of a large file has not finished.
    pub(in crate::edge) fn hash_check_pending() -> Self {
        let message = "the edge has not finished checking this file against its SHA-256 hash; try again shortly";
        Self::new(Code::Overloaded, message)
    }

    /// A file does not fit in memory, and a second read might not return the bytes that were hashed.
    pub(in crate::edge) fn hash_check_impossible() -> Self {
        let message = "this file is too large to check in memory, and the edge cannot verify it in parts; the CDN operator \
            must enable verification and make storage nodes reachable";
        Self::new(Code::Unverifiable, message)
    }

    /// A Walrus Site redirects a path to itself.
    pub(in crate::edge) fn redirect_loop() -> Self {
        let message = "redirect loop: this path redirects to itself; the site's owner must correct the redirect";
        Self { status: StatusCode::LOOP_DETECTED, ..Self::new(Code::NameNotFound, message) }
    }

    /// The method is not supported on a Walrus Site.
    pub(in crate::edge) fn walrus_site_method(method: &Method) -> Self {
        let message = format!("method {method} is not allowed; a Walrus Site accepts GET and HEAD");
        Self::new(Code::MethodNotAllowed, message)
    }

    /// Returns the HTTP status. It differs from that of the code only for a redirect loop.
    pub(in crate::edge) fn status(&self) -> StatusCode {
        self.status
    }

    /// Renders the error as a page, if the request accepts HTML.
    pub(in crate::edge) fn html_page(
        &self,
        request: &HeaderMap,
        request_id: &str,
    ) -> Option<Bytes> {
        let mut accepted = request.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
        if !accepted.any(|types| types.contains("text/html")) {
            return None;
        }
        let (status, code) = (self.status, self.code.as_str());
        let (message, request_id) = (escape_html(&self.message), escape_html(request_id));
        let page = format!(
            "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <title>{status}</title>\n\
             <style>:root{{color-scheme:light dark}}\
             body{{font:1.1rem/1.5 system-ui,sans-serif;max-width:38rem;margin:15vh auto;padding:0 1rem}}\
             p::first-letter{{text-transform:uppercase}}</style>\n\
             <h1>{status}</h1>\n<p>{message}.</p>\n\
             <p><small>Error code: {code}<br>Request ID: {request_id}</small></p>\n</html>\n"
        );
        Some(page.into())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use http::HeaderValue;

    use super::*;

    #[test]
    fn every_problem_has_its_own_message() {
        let problems = (1..).map_while(|number| WalrusSiteProblem::try_from(number).ok());
        let messages: HashSet<_> =
            problems.map(|problem| ServeError::walrus_site_problem(problem).message).collect();
        assert_eq!(messages.len(), 9);
    }

    #[test]
    fn only_browsers_get_a_page_and_its_text_is_escaped() {
        let accept = |types| HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(types))]);
        let error = ServeError::new(Code::OriginsFailed, "<script>");
        assert_eq!(error.html_page(&accept("*/*"), "id"), None);
        let page = error.html_page(&accept("text/html,*/*;q=0.8"), "<id>").unwrap();
        let page = std::str::from_utf8(&page).unwrap();
        assert!(page.contains("<h1>502 Bad Gateway</h1>\n<p>&#60;script&#62;.</p>"), "{page}");
        assert!(!page.contains("<id>"), "{page}");
    }
}
