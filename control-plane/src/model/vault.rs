//! A vault: whose files are in it, and what is true of all of them.

use wcdn_proto::pb::{
    admin::v1::{self as admin, VaultAccess},
    edge::v1 as edge,
};

use crate::model::key::Settings;

/// Names something that is kept: a word for what it is, and digits that cannot be guessed.
macro_rules! id {
    ($(#[$doc:meta])* $Name:ident, $prefix:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
        pub(crate) struct $Name(String);

        impl $Name {
            /// A new one. They sort by time.
            pub(crate) fn new(now_ms: u64) -> Self {
                let mut bytes = rand::random::<[u8; 15]>();
                bytes[..6].copy_from_slice(&now_ms.to_be_bytes()[2..]);
                Self(format!(concat!($prefix, "_{}"), $crate::base32::encode(&bytes)))
            }

            pub(crate) fn as_str(&self) -> &str {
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

pub(in crate::model) use id;

id! {
    /// The id of a vault.
    VaultId, "vlt"
}

/// A vault as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Vault {
    pub(crate) id: VaultId,
    /// Unique.
    pub(crate) name: String,
    pub(crate) settings: VaultSettings,
    /// Unix time in milliseconds.
    pub(crate) created_at_ms: u64,
    pub(crate) created_by: String,
    pub(crate) revision: u64,
    /// Those in the trash included.
    pub(crate) files: u64,
    /// Of all versions.
    pub(crate) bytes: u64,
}

/// What whoever may write to a vault can change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct VaultSettings {
    /// Whose it is.
    pub(crate) owner: String,
    pub(crate) tags: Vec<String>,
    /// For how many epochs files are stored; 0 for as many as the control plane is configured to.
    pub(crate) epochs: u32,
    /// Whether current versions are stored again before their end.
    pub(crate) renews: bool,
    /// Whether small files share a blob.
    pub(crate) batches: bool,
    /// Of all versions; 0 for no limit.
    pub(crate) max_bytes: u64,
    /// The Tusky endpoint that stores its files; empty for publishers of Walrus.
    pub(crate) backend: String,
    /// Whether its files are encrypted before they come. It stays as it was made.
    pub(crate) is_encrypted: bool,
    /// Who gets its files by their names.
    pub(crate) access: Access,
    /// For how many seconds browsers keep what they got by a name; 0 to have them ask each time.
    pub(crate) max_age_s: u32,
    /// Whether its folders have pages, and its rules are heeded.
    pub(crate) is_site: bool,
}

/// Who gets files by their names. By its id a blob is everybody's: Walrus is public.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Access {
    /// Everybody.
    #[default]
    Public,
    /// Whoever shows a key that may read the vault, or has a link.
    Key,
    /// Whoever has a link.
    Private,
}

/// Why a vault has no other settings where Tusky stores its files.
pub(crate) const LEFT_TO_TUSKY: &str = "is a Tusky endpoint, which controls retention and batching itself; omit epochs, renew and batch";

impl VaultSettings {
    /// Whether they say what Tusky decides by itself.
    pub(crate) fn ask_too_much(&self) -> bool {
        !self.backend.is_empty() && (self.epochs > 0 || self.renews || self.batches)
    }
}

impl Access {
    /// The one that a number stands for, in messages and in the store.
    pub(crate) fn of(number: i64) -> Option<Self> {
        match VaultAccess::try_from(i32::try_from(number).ok()?).ok()? {
            VaultAccess::Unspecified => None,
            VaultAccess::Public => Some(Self::Public),
            VaultAccess::Key => Some(Self::Key),
            VaultAccess::Private => Some(Self::Private),
        }
    }

    /// The other way round.
    pub(crate) fn number(self) -> i64 {
        i64::from(i32::from(VaultAccess::from(self)))
    }

    /// As people say it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Public => "public",
            Self::Key => "key",
            Self::Private => "private",
        }
    }
}

impl From<Access> for VaultAccess {
    fn from(access: Access) -> Self {
        match access {
            Access::Public => Self::Public,
            Access::Key => Self::Key,
            Access::Private => Self::Private,
        }
    }
}

impl From<Access> for edge::Access {
    fn from(access: Access) -> Self {
        match access {
            Access::Public => Self::Public,
            Access::Key => Self::Key,
            Access::Private => Self::Private,
        }
    }
}

/// What a caller may touch: everything, or the vaults of some owners and some vaults.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Reach {
    All,
    Only { owners: Vec<String>, vaults: Vec<VaultId> },
}

impl Reach {
    /// What a key may touch.
    pub(crate) fn of(settings: &Settings) -> Self {
        if !settings.is_bound() {
            return Self::All;
        }
        // What is no id is of a time without vaults. One that is called so today is another's.
        let vaults = settings.vaults.iter().filter_map(|text| text.parse().ok()).collect();
        Self::Only { owners: settings.owners.clone(), vaults }
    }

    /// Whether a vault is within it.
    pub(crate) fn has(&self, vault: &Vault) -> bool {
        match self {
            Self::All => true,
            Self::Only { owners, vaults } => {
                owners.contains(&vault.settings.owner) || vaults.contains(&vault.id)
            }
        }
    }
}

impl Vault {
    pub(crate) fn to_wire(&self) -> admin::Vault {
        let VaultSettings {
            owner,
            tags,
            epochs,
            renews,
            batches,
            max_bytes,
            backend,
            is_encrypted,
            access,
            max_age_s,
            is_site,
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
        }
    }

    /// Whether edges know something else of it if it was this one: what it is called, who may read it, and how it is shown.
    pub(crate) fn is_news_to_edges(&self, before: &Self) -> bool {
        let known = |vault: &Self| {
            let VaultSettings { access, max_age_s, is_site, .. } = vault.settings;
            (access, max_age_s, is_site)
        };
        known(self) != known(before)
            || self.name != before.name
            || self.settings.owner != before.settings.owner
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_reaches_vaults_by_their_ids_and_none_by_a_name() {
        let id = VaultId::new(1);
        let bound = |text: &str| {
            Reach::of(&Settings { vaults: vec![text.to_owned()], ..Settings::unrestricted() })
        };
        let only = |vaults| Reach::Only { owners: Vec::new(), vaults };
        assert_eq!(bound(id.as_str()), only(vec![id]));
        assert_eq!(bound("photos"), only(Vec::new()));
        assert_eq!(Reach::of(&Settings::unrestricted()), Reach::All);
    }

    #[test]
    fn who_gets_files_by_name_is_stored_as_it_travels_to_both_sides() {
        for access in [Access::Public, Access::Key, Access::Private] {
            assert_eq!(Access::of(access.number()), Some(access));
            assert_eq!(i64::from(i32::from(edge::Access::from(access))), access.number());
        }
        assert_eq!((Access::of(0), Access::of(4), Access::of(i64::MAX)), (None, None, None));
        assert_eq!(VaultSettings::default().access, Access::Public);
    }
}
