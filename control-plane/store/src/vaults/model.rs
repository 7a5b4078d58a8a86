//! Vaults, their settings and their access rules.

use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::pb::admin::v1 as admin;

pub use super::{
    access::{VaultAccessPolicy, VaultUse},
    settings::{TUSKY_SETTINGS_CONFLICT, VaultSettings},
};
use crate::{
    keys::model::Settings,
    settings::{Carrier, Settings as _},
};

/// Defines an ID type: a prefix for the kind of record, followed by unguessable digits.
macro_rules! id {
    ($(#[$doc:meta])* $Name:ident, $prefix:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
        pub struct $Name(String);

        impl $Name {
            /// Generates an ID. IDs sort by creation time.
            pub fn new(now_ms: u64) -> Self {
                let mut bytes = rand::random::<[u8; 15]>();
                bytes[..6].copy_from_slice(&now_ms.to_be_bytes()[2..]);
                Self(format!(concat!($prefix, "_{}"), $crate::base32::encode(&bytes)))
            }

            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl std::str::FromStr for $Name {
            type Err = ();

            fn from_str(text: &str) -> Result<Self, ()> {
                let digits = text.strip_prefix(concat!($prefix, "_")).ok_or(())?;
                let is_digit = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
                let is_id = digits.len() == 24 && digits.bytes().all(is_digit);
                if is_id { Ok(Self(text.to_owned())) } else { Err(()) }
            }
        }

        impl std::fmt::Display for $Name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

pub(crate) use id;

id! {
    /// The id of a vault.
    VaultId, "vlt"
}

impl VaultId {
    /// Parses `vlt-…`, the form of an ID that is a valid S3 bucket name.
    pub fn from_bucket_alias(bucket: &str) -> Option<Self> {
        format!("vlt_{}", bucket.strip_prefix("vlt-")?).parse().ok()
    }
}

/// A stored vault record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Vault {
    pub id: VaultId,
    /// Unique.
    pub name: String,
    pub settings: VaultSettings,
    /// Unix time in milliseconds.
    pub created_at_ms: u64,
    pub created_by: String,
    pub revision: u64,
    /// Number of files, including those in the trash.
    pub files: u64,
    /// Total size of all versions.
    pub bytes: u64,
}

/// The vaults that a caller can access: all of them, or those selected by owner or ID.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum VaultScope {
    All,
    Only { owners: Vec<String>, vaults: Vec<VaultId> },
}

impl VaultScope {
    /// Returns the scope of an API key with these settings.
    pub fn from_key_settings(settings: &Settings) -> Self {
        if !settings.is_bound() {
            return Self::All;
        }
        // Entries that are not IDs predate vaults. A vault with such a name today belongs to someone else.
        let vaults = settings.vaults.iter().filter_map(|text| text.parse().ok()).collect();
        Self::Only { owners: settings.owners.clone(), vaults }
    }

    /// Whether the scope includes `vault`.
    pub fn includes(&self, vault: &Vault) -> bool {
        match self {
            Self::All => true,
            Self::Only { owners, vaults } => {
                owners.contains(&vault.settings.owner) || vaults.contains(&vault.id)
            }
        }
    }
}

impl Vault {
    /// Returns the key of the owner's fair share.
    pub fn owner_key(&self) -> OwnerKey {
        OwnerKey::new(&self.settings.owner)
    }

    pub fn to_wire(&self) -> admin::Vault {
        admin::Vault {
            id: self.id.to_string(),
            name: self.name.clone(),
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
            revision: self.revision,
            files: self.files,
            bytes: self.bytes,
            ..self.settings.clone().into_wire()
        }
    }

    /// Whether the name, or a setting that edges use, differs from `before`.
    pub fn needs_edge_update(&self, before: &Self) -> bool {
        let changes = self.settings.changes_since(&before.settings);
        self.name != before.name || changes.iter().any(|(it, _)| it.is_carried_by(Carrier::Edges))
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::edge::v1 as edge;

    use super::*;

    #[test]
    fn key_scope_matches_vaults_by_id_and_never_by_name() {
        let id = VaultId::new(1);
        let bound = |text: &str| {
            VaultScope::from_key_settings(&Settings {
                vaults: vec![text.to_owned()],
                ..Settings::unrestricted()
            })
        };
        let only = |vaults| VaultScope::Only { owners: Vec::new(), vaults };
        assert_eq!(bound(id.as_str()), only(vec![id]));
        assert_eq!(bound("photos"), only(Vec::new()));
        assert_eq!(VaultScope::from_key_settings(&Settings::unrestricted()), VaultScope::All);
    }

    #[test]
    fn name_access_is_stored_in_its_wire_format() {
        for access in
            [VaultAccessPolicy::Public, VaultAccessPolicy::Key, VaultAccessPolicy::Private]
        {
            assert_eq!(VaultAccessPolicy::from_number(access.to_number()), Some(access));
            assert_eq!(i64::from(i32::from(edge::Access::from(access))), access.to_number());
        }
        assert_eq!(
            (
                VaultAccessPolicy::from_number(0),
                VaultAccessPolicy::from_number(4),
                VaultAccessPolicy::from_number(i64::MAX)
            ),
            (None, None, None)
        );
        assert_eq!(VaultSettings::default().access, VaultAccessPolicy::Private);
    }
}
