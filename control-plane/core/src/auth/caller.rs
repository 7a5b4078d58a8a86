//! Who calls.

use std::{net::IpAddr, sync::Arc};

use tokio::time::Instant;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::Scope;
use wcdn_store::{
    audit::author::Author,
    keys::{holder::Holder, model::Key},
};

use super::{Grant, Operation};
use crate::{limits::Decision, refusal::Refusal};

/// An operator, or a program of one, whose key is good.
#[derive(Debug, Clone)]
pub struct Caller {
    pub key: Arc<Key>,
    /// From where, as far as trusted proxies tell.
    pub address: Option<IpAddr>,
    /// By which the call is found in logs.
    pub request_id: String,
    /// What is left of the minute's requests, if they are limited.
    pub budget: Option<Decision>,
    /// When it no longer waits.
    pub deadline: Option<Instant>,
    /// By what it was let in; none for a hook, which does one thing.
    pub grant: Option<Grant>,
}

impl Caller {
    /// Whether the caller may ask for this.
    ///
    /// # Errors
    /// [`Refusal::ScopeMissing`], [`Refusal::VaultsOnly`].
    pub(crate) fn may(&self, operation: Operation) -> Result<(), Refusal> {
        let settings = &self.key.settings;
        if !operation.admits(settings.scopes) {
            return Err(self.lacks(operation.scopes()));
        }
        let is_within = !settings.is_bound() || operation.is_within_vaults();
        if is_within { Ok(()) } else { Err(Refusal::VaultsOnly { key: self.key.name.clone() }) }
    }

    /// Returns the same caller, authorized for another operation of the same request.
    ///
    /// # Errors
    /// [`Refusal::ScopeMissing`], [`Refusal::VaultsOnly`].
    pub fn for_operation(&self, operation: Operation) -> Result<Self, Refusal> {
        self.may(operation)?;
        Ok(Self { grant: self.grant.map(|grant| Grant { operation, ..grant }), ..self.clone() })
    }

    /// Whether the caller has this scope besides.
    ///
    /// # Errors
    /// [`Refusal::ScopeMissing`].
    pub fn needs(&self, scope: Scope) -> Result<(), Refusal> {
        if self.key.settings.scopes.has(scope) { Ok(()) } else { Err(self.lacks(&[scope])) }
    }

    /// Applies a tenant's file size limit, because an imported file is stored again when its vault renews.
    pub(crate) fn check_imported_size(&self, bytes: u64) -> Result<(), Refusal> {
        let most = self.key.settings.max_file;
        if self.key.settings.is_bound() && most > 0 && bytes > most {
            return Err(Refusal::FileTooLarge { most });
        }
        Ok(())
    }

    /// Returns the owner whose fair share a request uses if it names no vault. Empty for an operator.
    pub(crate) fn share_name(&self) -> &str {
        let settings = &self.key.settings;
        settings.owners.first().or(settings.vaults.first()).map_or("", String::as_str)
    }

    pub(crate) fn owner_key(&self) -> OwnerKey {
        OwnerKey::new(self.share_name())
    }

    fn lacks(&self, any_of: &[Scope]) -> Refusal {
        let any_of = any_of.to_vec();
        match &self.key.holder {
            Holder::Person { role, .. } => Refusal::RoleScopeMissing { role: role.clone(), any_of },
            Holder::TrustRule(rule) => {
                Refusal::RuleScopeMissing { rule: rule.name.clone(), any_of }
            }
            Holder::Secret | Holder::Unknown => {
                Refusal::ScopeMissing { key: self.key.name.clone(), any_of }
            }
        }
    }

    /// As it is remembered.
    pub fn author(&self) -> Author {
        Author {
            key_id: self.key.id.to_string(),
            name: self.key.name.clone(),
            address: self.address.map(|address| address.to_string()).unwrap_or_default(),
            request_id: self.request_id.clone(),
            deploy_access: self.key.settings.scopes.into(),
        }
    }
}
