//! Errors of resolving a Walrus Site.

use wcdn_proto::{
    pb::edge::v1::WalrusSiteProblem,
    walrus_site::{MAX_FILES, MAX_MANIFEST_BYTES},
};
use wcdn_store::StoreError;

use super::full_nodes::PoolError;

/// Why a name resolves to no site.
#[derive(Debug, thiserror::Error)]
pub enum SiteError {
    #[error(
        "Walrus Sites are disabled; set walrus_sites.domain in the control plane's configuration"
    )]
    Disabled,
    /// The chain or the policy gave a definite answer.
    #[error("{}", describe(*.0))]
    Problem(WalrusSiteProblem),
    #[error(transparent)]
    Chain(#[from] PoolError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl SiteError {
    pub(super) fn unavailable(reason: &str) -> Self {
        Self::Chain(PoolError::Unavailable(reason.to_owned()))
    }

    pub(super) fn lagging_node() -> Self {
        Self::unavailable("the full node returned an older state than a previous read")
    }
}

fn describe(problem: WalrusSiteProblem) -> String {
    use WalrusSiteProblem as Problem;
    let text = match problem {
        Problem::Unspecified | Problem::Loading | Problem::Unavailable => {
            "the site has not been read from Sui yet; retry shortly"
        }
        Problem::NameNotFound => "the SuiNS name is not registered; check its spelling",
        Problem::NameExpired => "the SuiNS name has expired; renew it, or use the site's object ID",
        Problem::NameWithoutSite => {
            "the SuiNS name has no valid walrus_site_id; link the name to the site's object ID"
        }
        Problem::ObjectNotFound => {
            "the object does not exist on Sui or was deleted; check the ID and walrus.network"
        }
        Problem::NotASite => {
            "the object is not a Walrus Site and does not point to one; use the object ID that \
             site-builder printed"
        }
        Problem::NotAllowed => {
            "the configuration excludes the site; check walrus_sites.allow and walrus_sites.block"
        }
        Problem::TooLarge => {
            return format!(
                "the site exceeds the limit of {MAX_FILES} files or {} MiB of metadata; remove files \
                 or headers",
                MAX_MANIFEST_BYTES >> 20
            );
        }
    };
    text.to_owned()
}
