//! An API key: what it may do, from where, and until when.

use std::{net::IpAddr, sync::Arc};

use ipnet::IpNet;
use wcdn_proto::{KeyId, Scopes, pb::admin::v1 as admin, written::is_invisible};

use super::{
    api_key::{ApiKeyHash, Pepper},
    holder::Holder,
};
use crate::{
    audit::{author, model::action::AuditAction},
    revision::RevisionPrecondition,
};

/// A key as it is stored: never its text.
#[derive(Debug, Clone)]
pub struct Key {
    pub id: KeyId,
    /// Unique among all that there ever were.
    pub name: String,
    pub settings: Settings,
    pub holder: Holder,
    /// Unix time in milliseconds, as all times here; 0 for never.
    pub created_at_ms: u64,
    pub created_by: String,
    pub rotated_at_ms: u64,
    /// When it is to be rotated next.
    pub rotate_at_ms: u64,
    pub previous_until_ms: u64,
    pub revoked_at_ms: u64,
    pub used_at_ms: u64,
    pub used_from: String,
    /// Of all versions of files that it uploaded and that are there.
    pub uploaded_bytes: u64,
    pub revision: u64,
}

/// What a key may do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub scopes: Scopes,
    /// Ids of vaults. If there are any, nothing outside of them, and of those of `owners`. Keys from a time without vaults
    /// may have other texts: each stands for none.
    pub vaults: Vec<String>,
    /// Whose vaults it may touch besides.
    pub owners: Vec<String>,
    /// If there are any, from these networks only.
    pub networks: Vec<IpNet>,
    /// Requests a minute; 0 for what every key may.
    pub per_minute: u32,
    /// 0 for never.
    pub expires_at_ms: u64,
    /// Bytes of the largest file that it may upload; 0 for what the control plane is configured to.
    pub max_file: u64,
    /// Bytes that all versions which it uploaded may have together; 0 for no limit.
    pub max_bytes: u64,
    /// Whether it touches nothing but what is named here, and vaults that are shared with it.
    pub member_only: bool,
    pub rotation: Rotation,
}

/// After how long a key is to be given another text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rotation {
    /// 0 for never.
    pub every_days: u32,
    /// Whether it ends otherwise: then that is its end, and a rotation moves it.
    pub ends: bool,
}

/// What is kept of a key's text: for control planes, and for edges.
#[derive(Debug, Clone, Copy)]
pub struct KeyHashes {
    pub hash: ApiKeyHash,
    pub edge_hash: ApiKeyHash,
}

/// A key, and the text that was shown for it.
#[derive(Debug)]
pub struct Presented {
    pub key: Arc<Key>,
    /// Of the text.
    pub hash: ApiKeyHash,
    /// Until when the text is good: `None` while it is the present one.
    pub until_ms: Option<u64>,
}

/// The last use of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Use {
    pub name: String,
    /// Unix time in milliseconds.
    pub at_ms: u64,
    pub address: Option<IpAddr>,
    /// Calls since the last one that was written down.
    pub count: u64,
}

/// A key to be made.
#[derive(Debug, Clone)]
pub struct NewKey {
    pub id: KeyId,
    pub name: String,
    pub text: KeyHashes,
    pub settings: Settings,
    pub holder: Holder,
}

/// What becomes of a key.
#[derive(Debug, Clone)]
pub enum KeyChange {
    /// It begins.
    Create(Box<NewKey>),
    /// It may do something else.
    Update { id: KeyId, replaces: RevisionPrecondition, settings: Settings },
    /// Its text is another one.
    Rotate {
        id: KeyId,
        replaces: RevisionPrecondition,
        text: KeyHashes,
        /// Until when the text before is good.
        until_ms: u64,
    },
    /// Revokes one of its sessions, or all of them if `session` is `None`.
    EndSessions { id: KeyId, session: Option<String> },
    /// It ends.
    Revoke {
        id: KeyId,
        replaces: RevisionPrecondition,
        /// For people.
        reason: String,
    },
}

/// What names of hooks begin with, where they stand beside those of keys.
const HOOK: &str = "hook:";

/// Characters of a name.
const MAX_NAME: usize = 100;

const DAY_MS: u64 = 86_400_000;

/// Whether people can read a text as a name, and tell it from others: `first` with an invisible character in it, or with
/// a letter of another script that looks the same, would be taken for `first`.
pub fn is_legible(name: &str) -> bool {
    let looks_latin = |c: char| matches!(c, '\u{370}'..='\u{52f}' | '\u{13a0}'..='\u{13ff}' | '\u{1c80}'..='\u{1c8f}' | '\u{a4d0}'..='\u{a4ff}');
    let stands_for_another =
        |c: char| matches!(c, '\u{ff00}'..='\u{ff5e}' | '\u{1d400}'..='\u{1d7ff}');
    let is_mixed =
        |word: &str| word.contains(|c: char| c.is_ascii_alphabetic()) && word.contains(looks_latin);
    (1..=MAX_NAME).contains(&name.chars().count())
        && name.trim() == name
        && !name.contains("  ")
        && !name.contains(|c: char| c.is_control() || is_invisible(c) || stands_for_another(c))
        && !name.contains(|c: char| c.is_whitespace() && c != ' ')
        && !name.split(|c: char| !c.is_alphanumeric()).any(is_mixed)
}

/// Why a text cannot be the name of a key: what is done is remembered by it.
pub fn unfit_name(name: &str) -> Option<&'static str> {
    if name.parse::<KeyId>().is_ok() {
        Some("looks like an API key ID; choose another name")
    } else if name.starts_with(HOOK) || author::INTERNAL_AUTHORS.contains(&name) {
        Some("is reserved; choose another name")
    } else {
        None
    }
}

impl KeyHashes {
    /// What is kept of a text.
    pub fn new(pepper: &Pepper, text: &str) -> Self {
        Self { hash: pepper.hash(text), edge_hash: pepper.of_edges().hash(text) }
    }
}

impl Settings {
    /// Everything, from everywhere, for ever.
    pub fn unrestricted() -> Self {
        Self {
            scopes: Scopes::ALL,
            vaults: Vec::new(),
            owners: Vec::new(),
            networks: Vec::new(),
            per_minute: 0,
            expires_at_ms: 0,
            max_file: 0,
            max_bytes: 0,
            member_only: false,
            rotation: Rotation::default(),
        }
    }

    /// The same of a key that is made or rotated now: one that ends unless it is rotated is good for so many days more.
    pub fn rotated(self, now_ms: u64) -> Self {
        let Rotation { every_days, ends } = self.rotation;
        let later = now_ms.saturating_add(u64::from(every_days) * DAY_MS);
        Self { expires_at_ms: if ends { later } else { self.expires_at_ms }, ..self }
    }

    /// Whether it is bound to some vaults, or to those of some owners, or to those that are shared with it.
    pub fn is_bound(&self) -> bool {
        self.member_only || !self.vaults.is_empty() || !self.owners.is_empty()
    }

    /// Whether it is good from an address; one that is not known is in no network.
    pub fn admits(&self, address: Option<IpAddr>) -> bool {
        let is_in = |address: IpAddr| {
            let address = address.to_canonical();
            self.networks.iter().any(|network| network.contains(&address))
        };
        self.networks.is_empty() || address.is_some_and(is_in)
    }

    pub fn to_wire(&self) -> admin::KeySettings {
        admin::KeySettings {
            scopes: self.scopes.names().into_iter().map(str::to_owned).collect(),
            vaults: self.vaults.clone(),
            owners: self.owners.clone(),
            networks: self.networks.iter().map(ToString::to_string).collect(),
            per_minute: self.per_minute,
            expires_at_ms: self.expires_at_ms,
            max_file: self.max_file,
            max_bytes: self.max_bytes,
            member_only: Some(self.member_only),
            rotate_every_days: Some(self.rotation.every_days),
            ends_if_not_rotated: Some(self.rotation.ends),
        }
    }
}

impl Key {
    /// What a hook may do.
    pub(crate) fn of_hook(id: KeyId, name: &str, settings: Settings) -> Self {
        Self::new(id, format!("{HOOK}{name}"), settings)
    }

    /// Returns the key of a caller who is not authenticated. It has no scopes, and can access no vault.
    pub fn anonymous() -> Self {
        let id = "0000000000".parse().expect("ten digits are a key ID");
        let settings =
            Settings { scopes: Scopes::NONE, member_only: true, ..Settings::unrestricted() };
        Self::new(id, String::new(), settings)
    }

    fn new(id: KeyId, name: String, settings: Settings) -> Self {
        Self {
            id,
            name,
            settings,
            holder: Holder::Secret,
            created_at_ms: 0,
            created_by: String::new(),
            rotated_at_ms: 0,
            rotate_at_ms: 0,
            previous_until_ms: 0,
            revoked_at_ms: 0,
            used_at_ms: 0,
            used_from: String::new(),
            uploaded_bytes: 0,
            revision: 1,
        }
    }

    /// One that was just made.
    pub fn begun(new: &NewKey, by: &str, now_ms: u64) -> Self {
        let NewKey { id, name, settings, holder, .. } = new.clone();
        let created_by = by.to_owned();
        Self { created_at_ms: now_ms, created_by, holder, ..Self::new(id, name, settings) }
    }

    /// Whether it was revoked, or has expired.
    pub fn has_ended(&self, now_ms: u64) -> bool {
        self.revoked_at_ms > 0 || (1..=now_ms).contains(&self.settings.expires_at_ms)
    }

    /// As callers see it, but for the names of its vaults: there are their ids.
    pub fn to_wire(&self) -> admin::ApiKey {
        admin::ApiKey {
            id: self.id.to_string(),
            name: self.name.clone(),
            settings: Some(self.settings.to_wire()),
            created_at_ms: self.created_at_ms,
            created_by: self.created_by.clone(),
            rotated_at_ms: self.rotated_at_ms,
            previous_until_ms: self.previous_until_ms,
            revoked_at_ms: self.revoked_at_ms,
            used_at_ms: self.used_at_ms,
            used_from: self.used_from.clone(),
            revision: self.revision,
            vault_names: self.settings.vaults.clone(),
            uploaded_bytes: self.uploaded_bytes,
            rotate_at_ms: self.rotate_at_ms,
        }
    }
}

impl KeyChange {
    /// Returns the audit action that records the change.
    pub fn audit_action(&self) -> AuditAction {
        match self {
            Self::Create(_) => AuditAction::KEY_CREATE,
            Self::Update { .. } => AuditAction::KEY_UPDATE,
            Self::Rotate { .. } => AuditAction::KEY_ROTATE,
            Self::EndSessions { .. } => AuditAction::SESSION_REVOKE,
            Self::Revoke { .. } => AuditAction::KEY_REVOKE,
        }
    }

    /// Of which key.
    pub fn id(&self) -> &KeyId {
        match self {
            Self::Create(new) => &new.id,
            Self::Update { id, .. }
            | Self::Rotate { id, .. }
            | Self::EndSessions { id, .. }
            | Self::Revoke { id, .. } => id,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_name_rejects_invisible_and_confusable_characters() {
        for name in ["first", "CI of the shop", "Größe 3", "日本", "Прод", "Прод CI", "a+b@c"]
        {
            assert!(is_legible(name), "{name}");
        }
        for name in [
            "first\u{200b}",
            "\u{200b}hook:deploy",
            "f\u{456}rst",
            "\u{ff46}irst",
            "\u{1d41f}irst",
            "a\u{a0}b",
            "a  b",
            " a",
            "a\nb",
            "a\u{202e}b",
            "",
        ] {
            assert!(!is_legible(name), "{name:?}");
        }
    }

    #[test]
    fn key_restricted_to_networks_is_valid_only_from_them() {
        let network = "10.0.0.0/8".parse().unwrap();
        let within = Settings { networks: vec![network], ..Settings::unrestricted() };
        assert!(within.admits("10.1.2.3".parse().ok()));
        assert!(within.admits("::ffff:10.1.2.3".parse().ok()));
        assert!(!within.admits("11.1.2.3".parse().ok()));
        assert!(!within.admits(None));
        assert!(Settings::unrestricted().admits(None));
    }
}
