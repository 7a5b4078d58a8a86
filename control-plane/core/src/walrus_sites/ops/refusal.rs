//! Conversion of Walrus Site errors to API errors.

use wcdn_proto::pb::edge::v1::WalrusSiteProblem as Problem;

use crate::{refusal::Refusal, walrus_sites::SiteError};

impl From<SiteError> for Refusal {
    fn from(error: SiteError) -> Self {
        let problem = error.to_string();
        match error {
            SiteError::Disabled => Self::WalrusSitesDisabled,
            SiteError::Problem(
                Problem::NameNotFound
                | Problem::NameExpired
                | Problem::NameWithoutSite
                | Problem::ObjectNotFound
                | Problem::NotASite,
            ) => Self::NoWalrusSite { problem },
            SiteError::Problem(Problem::NotAllowed | Problem::TooLarge) => {
                Self::WalrusSiteRejected { problem }
            }
            SiteError::Problem(Problem::Unspecified | Problem::Loading | Problem::Unavailable)
            | SiteError::Chain(_) => Self::SuiUnavailable { problem },
            SiteError::Store(error) => error.into(),
        }
    }
}
