//! The findings about one URL.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use url::{Position, Url};
use wcdn_proto::{
    VaultUrl,
    pb::{admin::v1 as admin, edge::v1::DryRunResult},
};

const ENCODED_IN_PATHS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_').remove(b'~');

pub(super) struct Report {
    /// It may have a signature.
    pub(super) url: Url,
    /// The edge's result. Its status is 0 if there is none.
    pub(super) routed: DryRunResult,
    pub(super) response: admin::ExplainUrlResponse,
    /// The existing file that a forced redirect rule hides.
    pub(super) shadowed_file: Option<String>,
    /// Whether the host is the domain of a vault that the caller can access.
    pub(super) is_on_vault_domain: bool,
}

impl Report {
    pub(super) fn new(url: Url) -> Self {
        // Neither a password nor a fragment, which can hold a key, may be sent on or repeated.
        let rest = &url[Position::BeforeHost..Position::AfterQuery];
        let bare = Url::parse(&format!("{}://{rest}", url.scheme()));
        Self {
            url: bare.unwrap_or(url),
            routed: Default::default(),
            response: Default::default(),
            shadowed_file: None,
            is_on_vault_domain: false,
        }
    }

    pub(super) fn path_and_query(&self) -> &str {
        &self.url[Position::BeforePath..Position::AfterQuery]
    }

    pub(super) fn is_served(&self) -> bool {
        (200..300).contains(&self.routed.status)
    }

    pub(super) fn redirect_target(&self) -> Option<Url> {
        let location = &self.routed.location;
        self.url.join(location).ok().filter(|_| !location.is_empty())
    }

    /// Returns the URL of a decoded path, without its leading slash, on the same host.
    pub(super) fn with_path(&self, path: &str) -> String {
        let origin = self.url.origin().ascii_serialization();
        format!("{origin}/{}", utf8_percent_encode(path, ENCODED_IN_PATHS))
    }

    /// Returns the URL of the same path on another host.
    pub(super) fn with_host(&self, host: &str) -> String {
        let rest = VaultUrl::redact(&self.url[Position::AfterHost..]);
        format!("{}://{host}{rest}", self.url.scheme())
    }

    /// Records that the fetch that the dry run omitted would fail.
    pub(super) fn set_missing_on_walrus(&mut self) {
        self.routed.status = 404;
        self.routed.code = "BLOB_NOT_FOUND".to_owned();
    }

    /// Records a problem. It is only a note if the URL works or already has a cause.
    pub(super) fn cause(&mut self, reason: &str, text: impl Into<String>) {
        if self.is_served() || !self.response.reason.is_empty() {
            self.note(text);
        } else {
            self.response.reason = reason.to_owned();
            self.response.summary = text.into();
        }
    }

    /// Records the edge's error message as the cause.
    pub(super) fn cause_from_edge(&mut self, reason: &str) {
        let text = format!("The edge reports: {}.", self.routed.message);
        self.cause(reason, text);
    }

    pub(super) fn note(&mut self, text: impl Into<String>) {
        self.response.notes.push(text.into());
    }

    /// Mentions a referrer list, whose effect the explained request cannot show because it has no `Referer`.
    pub(super) fn note_referrers(&mut self, allowed: &[String]) {
        if !allowed.is_empty() {
            self.note(format!(
                "Hotlink protection is on. Pages on other hosts get 403, except on {}.",
                allowed.join(", ")
            ));
        }
    }

    pub(super) fn suggest_command(&mut self, text: impl Into<String>, command: impl Into<String>) {
        let fix =
            admin::UrlFix { description: text.into(), command: command.into(), url: String::new() };
        self.response.fixes.push(fix);
    }

    pub(super) fn suggest_url(&mut self, text: impl Into<String>, url: String) {
        let fix = admin::UrlFix { description: text.into(), command: String::new(), url };
        self.response.fixes.push(fix);
    }

    /// Suggests a deploy of the report's site. `step` is the start of a sentence that continues with "deploy".
    pub(super) fn suggest_deploy(&mut self, step: &str, options: &str) {
        let command = format!("wcdn deploy DIR --site {}{options}", self.response.site);
        self.suggest_command(format!("{step} deploy the site's folder, DIR"), command);
    }

    /// Builds the response. `earlier` has the redirects that led here.
    pub(super) fn finish(mut self, earlier: Vec<Self>) -> admin::ExplainUrlResponse {
        if self.response.reason.is_empty() {
            self.set_default_cause();
        }
        let redirects = earlier.into_iter().map(|report| admin::UrlRedirect {
            url: VaultUrl::redact(report.url.as_str()).into_owned(),
            status: report.routed.status,
            rule: report.response.rule,
        });
        admin::ExplainUrlResponse {
            url: VaultUrl::redact(self.url.as_str()).into_owned(),
            status: self.routed.status,
            code: self.routed.code,
            redirects: redirects.collect(),
            ..self.response
        }
    }

    fn set_default_cause(&mut self) {
        if self.is_served() {
            self.response.reason = "SERVED".to_owned();
            self.response.summary = "The edge serves this URL.".to_owned();
        } else if self.routed.message.is_empty() {
            self.cause("ERROR_PAGE", "The site responds with its own error page.");
        } else {
            self.cause_from_edge("EDGE_ERROR");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_repeats_no_secret_of_the_url() {
        let url = Url::parse("https://ann:secret@cdn.test:8443/cdn/l/secret/v/a#secret").unwrap();
        let report = Report::new(url);
        assert_eq!(report.with_host("b.test"), "https://b.test:8443/cdn/l/REDACTED/v/a");
        assert_eq!(report.with_path("a b/?#"), "https://cdn.test:8443/a%20b/%3F%23");
        assert_eq!(report.finish(Vec::new()).url, "https://cdn.test:8443/cdn/l/REDACTED/v/a");
    }
}
