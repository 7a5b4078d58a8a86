//! What a part of the control plane says no by, as a refusal.

use wcdn_proto::audit::BrokenChain;
use wcdn_site::review::upload::UnsafeHeaders;
use wcdn_store::{
    StoreError,
    audit::Forgotten,
    files::FileRefused,
    keys::KeyRefused,
    log::LogRequestRefused,
    sites::model::{Overtaker, SiteRefused},
    validate::InvalidField,
    vaults::{VaultRefused, model::TUSKY_SETTINGS_CONFLICT},
};

use super::Refusal;
use crate::{audit::Rewritten, log::LogError};

impl From<LogError> for Refusal {
    fn from(error: LogError) -> Self {
        match error {
            LogError::Full => Self::Full { what: "changes waiting to be written" },
            LogError::Closed => Self::Draining,
            // The log has told of it.
            LogError::Store(_) => Self::StoreFailed,
            LogError::Refused(LogRequestRefused::BlocksFull { most }) => Self::BlocksFull { most },
            LogError::Refused(LogRequestRefused::PinsFull { most }) => Self::PinsFull { most },
            LogError::Refused(LogRequestRefused::Pinned(spared)) => Self::Pinned { spared },
            LogError::Refused(LogRequestRefused::LastCopyAtRisk { vault }) => {
                Self::LastCopyAtRisk { vault }
            }
            LogError::Refused(LogRequestRefused::TokenReused { change }) => {
                Self::TokenReused { change }
            }
            LogError::Refused(LogRequestRefused::PoolChanged { revision }) => {
                Self::PoolChanged { revision }
            }
            LogError::Refused(LogRequestRefused::Key(refused)) => refused.into(),
            LogError::Refused(LogRequestRefused::File(refused)) => refused.into(),
            LogError::Refused(LogRequestRefused::TooManyJobs) => {
                Self::Full { what: "purges and deletions running for this API key" }
            }
            // No call asks for what only one does.
            LogError::Refused(LogRequestRefused::Superseded) => Self::StoreFailed,
        }
    }
}

impl From<KeyRefused> for Refusal {
    fn from(refused: KeyRefused) -> Self {
        match refused {
            KeyRefused::NameTaken(name) => Self::KeyNameTaken { name },
            KeyRefused::Unknown(key) => Self::NoKey { key },
            KeyRefused::Revoked(key) => Self::KeyEnded { key },
            KeyRefused::Changed { revision } => Self::KeyChanged { revision },
            KeyRefused::Texts(key) => Self::KeyTexts { key },
            KeyRefused::Full { most } => Self::KeysFull { most },
        }
    }
}

impl From<InvalidField> for Refusal {
    fn from(InvalidField { field, problem }: InvalidField) -> Self {
        Self::invalid(field, problem)
    }
}

impl From<VaultRefused> for Refusal {
    fn from(refused: VaultRefused) -> Self {
        match refused {
            VaultRefused::PublicEncryptedSite => Self::invalid(
                "access",
                "cannot be public for a site's vault with server-side encryption, because named URLs would bypass the site's password; use private or key",
            ),
            VaultRefused::TransferWithDomain { host } => Self::invalid(
                "owner",
                format!(
                    "cannot change while the vault has the domain {host}, whose DNS records the current tenant \
                     controls; remove it with `wcdn domains delete`, and add it again afterwards"
                ),
            ),
            VaultRefused::HasPrivateObject(version) => {
                Self::MarkedPrivate { name: version.name, version: version.number }
            }
            VaultRefused::Invalid(invalid) => invalid.into(),
            VaultRefused::Restricted { key } => Self::VaultsOnly { key },
            VaultRefused::NameTaken(name) => Self::VaultNameTaken { name },
            VaultRefused::NameReserved(name) => Self::VaultNameReserved { name },
            VaultRefused::TooManyReserved { limit: most } => Self::TooManyReserved { most },
            VaultRefused::OperatorLimit { limit: most } => Self::OperatorLimit { most },
            // It was there a moment ago.
            VaultRefused::NotFound => Self::NoVault { vault: String::new() },
            VaultRefused::RevisionMismatch { revision } => Self::VaultChanged { revision },
            VaultRefused::NotEmpty { files } => Self::VaultNotEmpty { files },
            VaultRefused::UnsupportedByBackend => Self::invalid("backend", TUSKY_SETTINGS_CONFLICT),
        }
    }
}

impl From<SiteRefused> for Refusal {
    fn from(refused: SiteRefused) -> Self {
        match refused {
            SiteRefused::NameTaken(name) => Self::SiteNameTaken { name },
            SiteRefused::Vault(refused) => refused.into(),
            SiteRefused::Quota(refused) => refused.into(),
            SiteRefused::NoSite(site) => Self::NoSite { site },
            SiteRefused::Changed => Self::SettingsChanged { resource: "the site's settings" },
            SiteRefused::NoDeploy(deploy) => Self::NoDeploy { deploy },
            SiteRefused::Overtaken { deploy, by } => Self::DeployConflict { deploy, by },
            SiteRefused::LiveChanged(deploy) => {
                Self::DeployConflict { deploy, by: Overtaker::Unknown }
            }
            SiteRefused::Live(deploy) => Self::DeployLive { deploy },
            SiteRefused::Protected { deploy, exposure } => {
                Self::DeployProtected { deploy, exposure }
            }
        }
    }
}

impl From<UnsafeHeaders> for Refusal {
    fn from(cause: UnsafeHeaders) -> Self {
        Self::HeadersRefused { cause }
    }
}

impl From<FileRefused> for Refusal {
    fn from(refused: FileRefused) -> Self {
        match refused {
            FileRefused::NoVault => Self::NoVault { vault: String::new() },
            FileRefused::NotFound => Self::NoFile { file: String::new() },
            FileRefused::NameTaken(name) => Self::FileNameTaken { name },
            FileRefused::RevisionMismatch { revision } => Self::FileChanged { revision },
            FileRefused::NoVersion { number } => Self::NoVersion { number },
            FileRefused::CurrentVersion { number } => Self::CurrentVersion { number },
            FileRefused::Expired { number } => Self::FileExpired { number },
            FileRefused::VaultQuotaExceeded { max_bytes: most } => Self::VaultFull { most },
            FileRefused::KeyQuotaExceeded { max_bytes: most } => Self::KeyFull { most },
            FileRefused::LastCopy(problem) => Self::LastStoredCopy { problem },
            FileRefused::QuiltShared => Self::QuiltShared,
            FileRefused::RenewalShared(other) => {
                let problem = format!(
                    "would also be turned off for {other:?}, which has the same content; to stop renewing \
                     every such file in the vault, use --force (REST: force=true)"
                );
                Self::invalid("renew", problem)
            }
            FileRefused::MarkedPrivate(version) => {
                Self::MarkedPrivate { name: version.name, version: version.number }
            }
            FileRefused::Deployed(problem) => Self::FileDeployed { problem },
            FileRefused::TooMany { field, limit: most } => {
                let problem = format!(
                    "would have more than {most} entries, including the file's existing ones; upload without \
                     new entries, or remove some from the file first"
                );
                Self::invalid(field, problem)
            }
            FileRefused::NeedsEncryption => Self::EncryptionEnabled,
            FileRefused::Superseded => Self::UploadBusy,
        }
    }
}

impl From<Rewritten> for Refusal {
    fn from(Rewritten { seq }: Rewritten) -> Self {
        Self::AuditRewritten { seq }
    }
}

impl From<Forgotten> for Refusal {
    fn from(_: Forgotten) -> Self {
        Self::AuditForgotten
    }
}

impl From<BrokenChain> for Refusal {
    fn from(broken: BrokenChain) -> Self {
        tracing::error!(
            error = &broken as &dyn std::error::Error,
            "audit log hash chain is broken"
        );
        Self::AuditBroken { broken }
    }
}

impl From<StoreError> for Refusal {
    fn from(error: StoreError) -> Self {
        tracing::error!(error = &error as &dyn std::error::Error, "cannot read from the database");
        Self::StoreFailed
    }
}
