//! Sign-in with OpenID Connect, for people and for CI jobs.
//!
//! - `provider`: requests to issuers
//! - `token`: verification of their tokens
//! - `claims`: which role or trust rule a token's claims match
//! - `ops`: the operations that start and manage sessions

mod claims;
pub mod ops;
mod provider;
mod token;

use wcdn_config::Sso;
use wcdn_daemon::secret::Secret;

use self::provider::Providers;
use crate::{refusal::Refusal, secrets::SsoSecrets};

/// State that the sign-in operations share.
#[derive(Debug)]
pub struct SignIn {
    config: Sso,
    client_secret: Option<Secret>,
    providers: Providers,
}

impl SignIn {
    pub fn new(config: &Sso, secrets: SsoSecrets) -> Self {
        Self {
            config: config.clone(),
            client_secret: secrets.client_secret,
            providers: Providers::new(config.allow_private, secrets.authorities.as_deref()),
        }
    }

    /// Returns the issuer at which people sign in, if there is one.
    pub(crate) fn issuer(&self) -> Option<&str> {
        Some(self.config.issuer.as_str()).filter(|issuer| !issuer.is_empty())
    }

    /// Loads the discovery document and the keys of an issuer.
    pub(crate) async fn probe(&self, issuer: &str) -> Result<(), Refusal> {
        self.providers.reload(issuer).await.map(drop)
    }

    /// Returns the URL of a page of the dashboard.
    ///
    /// # Errors
    /// [`Refusal::SignInDisabled`].
    fn dashboard_page(&self, path: &str) -> Result<String, Refusal> {
        match &self.config.dashboard_url {
            Some(url) if !self.config.issuer.is_empty() => Ok(url.join(path).to_string()),
            _ => Err(Refusal::SignInDisabled),
        }
    }
}
