//! Checks of the key and certificate files. The key material itself is not exported.

use wcdn_config::Config;
use wcdn_core::{domains, master_key, secrets};
use wcdn_daemon::config::Problems;
use wcdn_gossip::frame::IssuerKey;

/// The key and certificate files that a configuration names.
#[derive(Debug)]
#[non_exhaustive]
pub struct Secrets;

impl Secrets {
    /// Reads the files without creating any.
    ///
    /// # Errors
    /// [`Problems`] names each configuration key and file, and the remedy.
    pub fn check(config: &Config) -> Result<(), Problems> {
        secrets::Secrets::check(config)?;
        Self::check_master_key(config)?;
        domains::load_acme_roots(&config.sites).map(drop)
    }

    /// Reads only the master key, without creating it.
    ///
    /// # Errors
    /// [`Problems`] names the file and the remedy.
    pub fn check_master_key(config: &Config) -> Result<(), Problems> {
        master_key::check_file(config)
    }

    /// Returns the public key that verifies this control plane's events.
    ///
    /// # Errors
    /// [`Problems`] names the file and the remedy.
    pub fn issuer_key(config: &Config) -> Result<IssuerKey, Problems> {
        secrets::Secrets::issuer_key(config)
    }
}
