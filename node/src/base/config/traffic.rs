//! The `[traffic]` configuration section.

use http::HeaderName;
use serde::{Deserialize, Serialize};
use wcdn_daemon::{config::Problems, proxy::Proxy};

/// Settings for the viewer details that are reported to control planes in addition to totals.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Traffic {
    /// Header in which a load balancer sends the viewer's two-letter country code, such as `cf-ipcountry`. Trusted only
    /// from `proxy.trusted`. If unset, no country is reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub country_header: Option<String>,
}

impl Traffic {
    /// Returns the country header, if it is configured and valid.
    pub(crate) fn country_header(&self) -> Option<HeaderName> {
        self.country_header.as_ref()?.parse().ok()
    }

    pub(super) fn check(&self, proxy: &Proxy, problems: &mut Problems) {
        let Some(header) = &self.country_header else { return };
        if self.country_header().is_none() {
            let problem =
                format!("is {header:?}; it must be a valid header name, such as cf-ipcountry");
            problems.push("traffic.country_header", problem);
        }
        if proxy.trusted.is_empty() {
            let problem = "requires proxy.trusted; list the networks of the proxies that send this header there";
            problems.push("traffic.country_header", problem);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_country_needs_a_header_and_a_proxy_that_sends_it() {
        let problems = |header: &str, trusted: &[&str]| {
            let traffic = Traffic { country_header: Some(header.to_owned()) };
            let trusted = trusted.iter().map(|net| net.parse().unwrap()).collect();
            let mut problems = Problems::default();
            traffic.check(&Proxy { trusted, ..Proxy::default() }, &mut problems);
            problems.into_result().map_err(|problems| problems.to_string())
        };
        assert_eq!(problems("cf-ipcountry", &["10.0.0.0/8"]), Ok(()));
        assert_eq!(
            problems("two words", &[]).unwrap_err(),
            "traffic.country_header is \"two words\"; it must be a valid header name, such as cf-ipcountry\n\
             traffic.country_header requires proxy.trusted; list the networks of the proxies that send this \
             header there"
        );
    }
}
