//! Vaults, their settings and their access rules.

use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::pb::{
    admin::v1::{self as admin, VaultAccess},
    edge::v1 as edge,
};

use super::delivery::DeliverySettings;
use crate::keys::model::Settings;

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

/// Settings that a caller with write access to the vault can change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VaultSettings {
    /// The tenant that owns the vault.
    pub owner: String,
    pub tags: Vec<String>,
    /// Storage duration in epochs; 0 uses the control plane's default.
    pub epochs: u32,
    /// Whether current versions are renewed before they expire.
    pub renews: bool,
    /// Whether small files are batched into quilts.
    pub batches: bool,
    /// How long a small file waits to be batched, in seconds; 0 uses `storing.quilt_delay`.
    pub batch_delay_s: u32,
    /// Quota for all versions together; 0 for no limit.
    pub max_bytes: u64,
    /// The Tusky endpoint that stores the files; empty to use Walrus publishers.
    pub backend: String,
    /// Whether clients encrypt files before upload. Fixed at creation.
    pub is_encrypted: bool,
    /// Whether the control plane encrypts new versions. It cannot be disabled, and excludes `is_encrypted`.
    pub server_side_encryption: bool,
    /// Access policy for named URLs.
    pub access: VaultAccessPolicy,
    /// Browser cache TTL of named URLs in seconds; 0 to revalidate every time.
    pub max_age_s: u32,
    /// Whether the vault is served as a website, with index pages and site rules.
    pub is_site: bool,
    /// Whether edges compress responses to named URLs.
    pub compresses: bool,
    /// Whether renewal rebuilds sparse quilts and merges small ones, which changes patch IDs.
    pub repacks: bool,
    pub delivery: DeliverySettings,
}

/// Access policy for named URLs. Blob URLs are always public, because Walrus is public.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum VaultAccessPolicy {
    /// No credentials are required.
    #[default]
    Public,
    /// Requires an API key with read access to the vault, or a signed URL.
    Key,
    /// Requires a signed URL.
    Private,
}

/// Error text for storage settings on a vault that Tusky stores.
pub const TUSKY_SETTINGS_CONFLICT: &str = "is a Tusky endpoint, which controls retention and batching itself; omit epochs, renew and batch";

impl VaultSettings {
    /// Whether the vault uses Tusky but sets options that Tusky controls.
    pub fn conflicts_with_tusky(&self) -> bool {
        !self.backend.is_empty() && (self.epochs > 0 || self.renews || self.batches)
    }
}

impl VaultAccessPolicy {
    /// Parses the number used in messages and in the database.
    pub fn from_number(number: i64) -> Option<Self> {
        match VaultAccess::try_from(i32::try_from(number).ok()?).ok()? {
            VaultAccess::Unspecified => None,
            VaultAccess::Public => Some(Self::Public),
            VaultAccess::Key => Some(Self::Key),
            VaultAccess::Private => Some(Self::Private),
        }
    }

    /// Returns the number used in messages and in the database.
    pub fn to_number(self) -> i64 {
        i64::from(i32::from(VaultAccess::from(self)))
    }

    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Public => "public",
            Self::Key => "key",
            Self::Private => "private",
        }
    }
}

impl From<VaultAccessPolicy> for VaultAccess {
    fn from(access: VaultAccessPolicy) -> Self {
        match access {
            VaultAccessPolicy::Public => Self::Public,
            VaultAccessPolicy::Key => Self::Key,
            VaultAccessPolicy::Private => Self::Private,
        }
    }
}

impl From<VaultAccessPolicy> for edge::Access {
    fn from(access: VaultAccessPolicy) -> Self {
        match access {
            VaultAccessPolicy::Public => Self::Public,
            VaultAccessPolicy::Key => Self::Key,
            VaultAccessPolicy::Private => Self::Private,
        }
    }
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
        let VaultSettings {
            owner,
            tags,
            epochs,
            renews,
            batches,
            batch_delay_s,
            max_bytes,
            backend,
            is_encrypted,
            server_side_encryption,
            access,
            max_age_s,
            is_site,
            compresses,
            repacks,
            delivery,
        } = self.settings.clone();
        admin::Vault {
            id: self.id.to_string(),
            name: self.name.clone(),
            owner,
            tags,
            epochs,
            renew: renews,
            max_bytes,
            batch: batches,
            batch_delay_s,
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
            revision: self.revision,
            files: self.files,
            bytes: self.bytes,
            backend,
            encrypted: is_encrypted,
            access: VaultAccess::from(access).into(),
            max_age_s,
            site: is_site,
            compress: compresses,
            repack: repacks,
            resize_images: delivery.resizes_images,
            allowed_referrers: delivery.allowed_referrers,
            hide_old_versions: delivery.hides_old_versions,
            hosted_site: String::new(),
            server_side_encryption,
            plain_text_files: None,
        }
    }

    /// Whether a field that edges use differs from `before`: the name, owner, access policy or serving options.
    pub fn needs_edge_update(&self, before: &Self) -> bool {
        let serving_options = |vault: &Self| {
            let VaultSettings { access, max_age_s, is_site, compresses, .. } = vault.settings;
            (access, max_age_s, is_site, compresses, vault.settings.server_side_encryption)
        };
        serving_options(self) != serving_options(before)
            || self.settings.delivery != before.settings.delivery
            || self.name != before.name
            || self.settings.owner != before.settings.owner
    }
}

#[cfg(test)]
mod tests {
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
        assert_eq!(VaultSettings::default().access, VaultAccessPolicy::Public);
    }
}
