//! JSON types for Walrus Sites.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{purge::Change, some, time};

/// A website that its owner published on Sui with `site-builder`, at the version that edges serve.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct WalrusSite {
    /// ID of the site object on Sui.
    #[schema(example = "0x5ac988828a0c9842d91e6d5bdd9552ec9fcdddf11c56bf82dff6d5566685a31e")]
    pub object_id: String,
    /// Name that the owner gave the site object. Anyone can choose any name, so treat it as untrusted text.
    #[schema(example = "Documentation")]
    pub name: String,
    /// URL of the site, with the object ID in base36, or with a SuiNS name if `walrus_sites.allow` permits only that name.
    #[schema(
        example = "https://29gjzk8yjl1v7zm2etee1siyzaqfj9jaru5ufs6yyh1yqsgun2.wal.example.com/"
    )]
    pub url: String,
    /// True if an edge rejects `url` until the home page is pinned, because its `content.only` is `pinned`. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_pin: bool,
    /// SuiNS names that are known to point to the site. `docs.sui` is served at the subdomain `docs`.
    #[schema(example = json!(["docs.sui"]))]
    pub suins_names: Vec<String>,
    /// Version of the site object.
    pub version: u64,
    /// Number of files.
    pub files: u32,
    /// Total size of the blobs and quilts that contain the files, in bytes. Null if unknown.
    pub bytes: Option<u64>,
    /// Estimated time when the first of the site's blobs expires. It is in the past if a blob has expired. Null if
    /// unknown.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Time when this version was read from Sui.
    #[schema(format = DateTime)]
    pub updated_at: Option<String>,
    /// Number of files, routes and redirects that are ignored because they are invalid or exceed a limit.
    pub ignored_entries: u32,
    /// Reason why a newer version is not served. Null if there is none.
    pub problem: Option<String>,
}

/// One page of Walrus Sites.
#[derive(Debug, Serialize, ToSchema)]
pub struct WalrusSites {
    pub items: Vec<WalrusSite>,
    /// Value to send as `cursor` to get the next page. Null on the last page.
    pub next: Option<String>,
    /// Value of `walrus_sites.domain`. Null if Walrus Sites are disabled.
    #[schema(example = "wal.example.com")]
    pub domain: Option<String>,
}

/// The Walrus Site to refresh.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WalrusSiteRefresh {
    /// SuiNS name, object ID in hexadecimal or base36, or URL of the site. Default: all listed sites.
    #[serde(default)]
    #[schema(example = "docs.sui")]
    pub site: Option<String>,
}

/// The result of refreshing Walrus Sites.
#[derive(Debug, Serialize, ToSchema)]
pub struct RefreshedWalrusSites {
    /// The requested site. If no site was requested, the sites that changed.
    pub sites: Vec<WalrusSite>,
    /// The change that notifies the edges. Null if the edges could not be notified yet (WCDN retries automatically).
    pub change: Option<Change>,
}

/// Settings for preloading a Walrus Site.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WalrusSitePreload {
    /// Regions in which to preload the site. Default: all regions.
    #[serde(default)]
    #[schema(example = json!(["eu-west"]))]
    pub regions: Vec<String>,
}

impl From<admin::WalrusSite> for WalrusSite {
    fn from(site: admin::WalrusSite) -> Self {
        Self {
            object_id: site.object_id,
            name: site.name,
            url: site.url,
            needs_pin: site.needs_pin,
            suins_names: site.suins_names,
            version: site.version,
            files: site.files,
            bytes: Some(site.bytes).filter(|bytes| *bytes > 0),
            expires_at: time(site.expires_at_ms),
            updated_at: time(site.updated_at_ms),
            ignored_entries: site.ignored_entries,
            problem: some(site.problem),
        }
    }
}

impl From<admin::ListWalrusSitesResponse> for WalrusSites {
    fn from(page: admin::ListWalrusSitesResponse) -> Self {
        Self {
            items: page.sites.into_iter().map(Into::into).collect(),
            next: some(page.next_page_token),
            domain: some(page.domain),
        }
    }
}

impl From<admin::RefreshWalrusSitesResponse> for RefreshedWalrusSites {
    fn from(response: admin::RefreshWalrusSitesResponse) -> Self {
        Self {
            sites: response.sites.into_iter().map(Into::into).collect(),
            change: response.change.map(Change::from),
        }
    }
}
