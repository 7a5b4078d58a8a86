//! The `[cdn]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::site::classify_subdomain;
use wcdn_walrus::BaseUrl;

/// Settings that apply to all regions together.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cdn {
    /// The URL at which viewers reach the nearest region.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<BaseUrl>,
}

impl Cdn {
    pub(crate) fn check(
        &self,
        sites_domain: &str,
        walrus_sites_domain: &str,
        problems: &mut Problems,
    ) {
        let Some(url) = &self.public_url else { return };
        if url.join("/").path() != "/" {
            problems.push("cdn.public_url", format!("is {url}; remove the path"));
        }
        let own_hosts = [url.host().to_ascii_lowercase()];
        if classify_subdomain(&own_hosts[0], sites_domain, walrus_sites_domain, &own_hosts)
            .is_some()
        {
            let problem = format!(
                "is {url}, which edges serve as a site; \
                 use a host name outside sites.domain and walrus_sites.domain"
            );
            problems.push("cdn.public_url", problem);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_url_has_no_path_and_is_not_a_site() {
        for (url, is_valid) in [
            ("https://cdn.example.com/", true),
            ("http://192.0.2.1:4510", true),
            ("https://sites.example", true),
            ("https://global.cdn.sites.example", true),
            ("https://cdn.example.com/files", false),
            ("https://cdn.Sites.example.", false),
            ("https://global.cdn.wal.example", false),
        ] {
            let mut problems = Problems::default();
            let cdn = Cdn { public_url: Some(url.parse().unwrap()) };
            cdn.check("sites.example", "wal.example", &mut problems);
            assert_eq!(problems.into_result().is_ok(), is_valid, "{url}");
        }
    }
}
