//! File names in vaults: their hashed keys, targets and wire format.

use std::{borrow::Cow, fmt};

use prost::Message as _;
use unicode_normalization::{UnicodeNormalization as _, is_nfc};

use crate::{
    BlobId, ContentId, InvalidEvents,
    pb::{
        edge::v1::{Access, NamedVault},
        event::v1::{self as event, name::LeadsTo as Wire},
    },
};

/// The lookup key of a name. It is a hash, so that names are not readable in transit and all keys have the same size.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NameKey([u8; NameKey::BYTES]);

/// A name and its current target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    /// The name's key.
    pub key: NameKey,
    /// The target; `None` if the name does not exist.
    pub leads_to: Option<NameTarget>,
}

/// The target of a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NameTarget {
    /// The current version of a file.
    File(NamedFile),
    /// A vault that was changed or replaced, and must be looked up again.
    ChangedVault,
    /// A changed host name of a site, or the ID of a changed vault. Older edges read it as [`Self::ChangedVault`].
    Route(ChangedRoute),
    /// The last certified version of a file, if any, with more information. Older edges read only that version.
    Detailed(Option<NamedFile>, Box<event::FileDetails>),
}

/// A change to a name that every edge loads in advance: a site's host name, or a vault's ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedRoute {
    /// The host's lookup name, or the vault's ID.
    pub name: String,
    encoded: Vec<u8>,
    is_vault: bool,
}

impl ChangedRoute {
    /// Creates a change. Without `route`, edges request the route from a control plane.
    pub fn new(name: String, route: Option<&NamedVault>) -> Self {
        let encoded = route.map(NamedVault::encode_to_vec).unwrap_or_default();
        Self { name, encoded, is_vault: false }
    }

    /// Creates the change for a vault that was created, updated or deleted.
    pub fn of_vault(id: String) -> Self {
        Self { name: id, encoded: Vec::new(), is_vault: true }
    }

    /// Like [`Self::of_vault`], with the vault's new settings. They need no keys for signed URLs.
    pub fn with_settings(vault: &NamedVault) -> Self {
        Self { name: vault.id.clone(), encoded: vault.encode_to_vec(), is_vault: true }
    }

    /// Returns the vault's new settings, if the change includes them. Only requests by ID may use them.
    pub fn settings(&self) -> Option<NamedVault> {
        let id = self.vault_id()?;
        NamedVault::decode(&self.encoded[..]).ok().filter(|vault| vault.id == id)
    }

    /// Returns the vault's ID, or `None` for a host name.
    pub fn vault_id(&self) -> Option<&str> {
        self.is_vault.then_some(self.name.as_str())
    }

    /// Returns the new route, if the change includes it.
    pub fn route(&self) -> Option<NamedVault> {
        NamedVault::decode(&self.encoded[..]).ok().filter(|vault| vault.route.is_some())
    }
}

impl NamedVault {
    /// Marks a vault whose content needs decryption or a password. Edges that can do neither then deny access.
    #[must_use]
    pub fn encrypted(mut self, is_encrypted: bool) -> Self {
        if is_encrypted && self.access() != Access::Encrypted {
            self.encrypted_access = self.access;
            self.set_access(Access::Encrypted);
        }
        self
    }

    /// Marks a vault that restricts referrers or old versions. Edges that would ignore those rules then deny access.
    #[must_use]
    pub fn guarded(mut self) -> Self {
        let access = self.effective_access();
        let hides_versions =
            self.hide_old_versions && access == Access::Public && self.route.is_none();
        if hides_versions || !self.allowed_referrers.is_empty() {
            self.set_guarded_access(access);
            self.set_access(Access::Unspecified);
        }
        self
    }

    /// Returns the access mode, whether or not the vault is [encrypted](Self::encrypted) or [guarded](Self::guarded).
    pub fn effective_access(&self) -> Access {
        match self.access() {
            Access::Encrypted => self.encrypted_access(),
            Access::Unspecified if self.access == 0 && self.restriction == 0 => {
                self.guarded_access()
            }
            access => access,
        }
    }
}

impl From<ChangedRoute> for Name {
    fn from(change: ChangedRoute) -> Self {
        Self { key: NameKey::of_vault(&change.name), leads_to: Some(NameTarget::Route(change)) }
    }
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use NameTarget as LeadsTo;

/// The file version that a name resolves to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedFile {
    /// The content's ID on Walrus.
    pub content: ContentId,
    /// The file's ID, used to look up its versions.
    pub file: Box<str>,
    /// The version number.
    pub version: u32,
    /// Media type derived from the content and name, or [`Self::UNKNOWN_MEDIA_TYPE`]. It is empty if an older release
    /// sent it, and it was unknown or longer than 64 bytes.
    pub media_type: Box<str>,
}

impl NameKey {
    /// Length of a key in bytes.
    pub const BYTES: usize = 16;

    /// The vault ID under which the IDs of content keys are announced like file names. No vault has it.
    pub const CONTENT_KEYS_VAULT: &str = "/keys";

    /// Returns the key of a vault's ID or name.
    pub fn of_vault(id_or_name: &str) -> Self {
        Self::hash_parts(b"vault\n", [id_or_name, ""])
    }

    /// Returns the key of a file, given the vault's ID and the [composed] path.
    pub fn of_file(vault_id: &str, path: &str) -> Self {
        Self::hash_parts(b"file\n", [vault_id, path])
    }

    /// Returns the key of a file version. Its target changes only when its quilt is repacked.
    pub fn of_version(file_id: &str, number: u32) -> Self {
        Self::hash_parts(b"version\n", [file_id, &number.to_string()])
    }

    /// Returns the key of the event that makes edges drop a content key.
    pub fn of_content_key(key_id: &str) -> Self {
        Self::of_file(Self::CONTENT_KEYS_VAULT, key_id)
    }

    /// Returns the key of the event that announces that files have moved out of a quilt.
    pub fn of_quilt(id: &BlobId) -> Self {
        Self::hash_parts(b"quilt\n", [&id.to_string(), ""])
    }

    fn hash_parts(kind: &[u8], parts: [&str; 2]) -> Self {
        // Every named hit computes a key, and one call costs less than an incremental hasher.
        let hash = blake3::hash(&[kind, parts[0].as_bytes(), b"\n", parts[1].as_bytes()].concat());
        let mut key = [0; Self::BYTES];
        key.copy_from_slice(&hash.as_bytes()[..Self::BYTES]);
        Self(key)
    }

    /// Returns the raw bytes.
    pub fn as_bytes(&self) -> &[u8; Self::BYTES] {
        &self.0
    }
}

impl TryFrom<&[u8]> for NameKey {
    type Error = InvalidEvents;

    fn try_from(bytes: &[u8]) -> Result<Self, Self::Error> {
        bytes.try_into().map(Self).map_err(|_| InvalidEvents::NameKey)
    }
}

impl fmt::Debug for NameKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NameKey(")?;
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))?;
        f.write_str(")")
    }
}

/// Normalizes a path to Unicode NFC.
pub fn normalize_nfc(path: &str) -> Cow<'_, str> {
    if path.is_ascii() || is_nfc(path) { path.into() } else { path.nfc().collect() }
}

#[doc(hidden)]
#[deprecated(note = "renamed to `normalize_nfc`")]
pub fn composed(path: &str) -> Cow<'_, str> {
    normalize_nfc(path)
}

impl NamedFile {
    /// Maximum length of a media type, in bytes. A longer one is invalid, and is sent as unknown.
    pub const MAX_MEDIA_TYPE_BYTES: usize = 127;

    /// The media type of a file that has none. No release parses it as a type, so edges inspect the content.
    pub const UNKNOWN_MEDIA_TYPE: &str = "*/*";

    /// Returns whether an older release may have dropped the media type.
    pub fn may_lack_media_type(&self) -> bool {
        self.media_type.is_empty()
    }

    /// Converts the version to its protobuf form.
    pub fn to_wire(&self) -> event::NamedFile {
        event::NamedFile {
            content: self.content.to_vec().into(),
            file: self.file.to_string(),
            version: self.version,
            media_type: match self.media_type.len() {
                0..=Self::MAX_MEDIA_TYPE_BYTES => self.media_type.to_string(),
                _ => Self::UNKNOWN_MEDIA_TYPE.to_owned(),
            },
        }
    }

    /// Parses the protobuf form.
    ///
    /// # Errors
    /// [`InvalidEvents`] if the content ID is invalid.
    pub fn from_wire(wire: &event::NamedFile) -> Result<Self, InvalidEvents> {
        Ok(Self {
            content: ContentId::try_from(&wire.content[..])?,
            file: wire.file.as_str().into(),
            version: wire.version,
            media_type: wire.media_type.as_str().into(),
        })
    }
}

impl event::FileDetails {
    /// Returns whether the version is split, and its list of parts was too long for an event.
    pub fn omits_parts(&self) -> bool {
        self.split.as_ref().is_some_and(|split| split.parts.is_empty())
    }
}

/// Returns the name inside `Name.encrypted`, if there is one.
fn unwrap_name(wire: &event::Name) -> Option<event::Name> {
    (!wire.encrypted.is_empty())
        .then(|| event::Name::decode(&wire.encrypted[..]).unwrap_or_default())
}

impl Name {
    /// Returns the key ID and the size of the target, if it is an encrypted version.
    pub fn encryption(&self) -> Option<&event::Encryption> {
        match &self.leads_to {
            Some(NameTarget::Detailed(_, details)) => details.encryption.as_ref(),
            _ => None,
        }
    }

    /// Converts the name to its protobuf form.
    pub fn to_wire(&self) -> event::Name {
        let (leads_to, details) = match &self.leads_to {
            None => (None, None),
            Some(NameTarget::File(file)) => (Some(Wire::File(file.to_wire())), None),
            Some(NameTarget::Detailed(file, details)) => {
                (file.as_ref().map(|file| Wire::File(file.to_wire())), Some((**details).clone()))
            }
            Some(NameTarget::ChangedVault) => {
                (Some(Wire::Vault(event::ChangedVault::default())), None)
            }
            Some(NameTarget::Route(ChangedRoute { name, encoded, is_vault: true })) => {
                let vault = event::ChangedVault {
                    vault_id: name.clone(),
                    settings: encoded.clone().into(),
                    ..Default::default()
                };
                (Some(Wire::Vault(vault)), None)
            }
            Some(NameTarget::Route(ChangedRoute { name, encoded, is_vault: false })) => {
                let vault = event::ChangedVault {
                    route_name: name.clone(),
                    route: encoded.clone().into(),
                    ..Default::default()
                };
                (Some(Wire::Vault(vault)), None)
            }
        };
        let wrappers = match &details {
            // An older edge would drop a new field from its warm index, and lack the target after its upgrade.
            Some(details) if details.split.is_some() => 2,
            Some(details) if details.encryption.is_some() => 1,
            _ => 0,
        };
        let mut wire = event::Name { leads_to, details, ..event::Name::default() };
        for _ in 0..wrappers {
            wire = event::Name { encrypted: wire.encode_to_vec().into(), ..event::Name::default() };
        }
        event::Name { key: self.key.0.to_vec().into(), ..wire }
    }

    /// Parses the protobuf form.
    ///
    /// # Errors
    /// [`InvalidEvents`] if the key or content ID is invalid.
    pub fn from_wire(wire: &event::Name) -> Result<Self, InvalidEvents> {
        let key = NameKey::try_from(&wire.key[..])?;
        let inner = unwrap_name(wire).map(|inner| unwrap_name(&inner).unwrap_or(inner));
        let wire = inner.as_ref().unwrap_or(wire);
        let leads_to = match &wire.leads_to {
            None => None,
            Some(Wire::Vault(vault)) if !vault.vault_id.is_empty() => {
                Some(NameTarget::Route(ChangedRoute {
                    name: vault.vault_id.clone(),
                    encoded: vault.settings.to_vec(),
                    is_vault: true,
                }))
            }
            Some(Wire::Vault(vault)) if vault.route_name.is_empty() => {
                Some(NameTarget::ChangedVault)
            }
            Some(Wire::Vault(vault)) => Some(NameTarget::Route(ChangedRoute {
                name: vault.route_name.clone(),
                encoded: vault.route.to_vec(),
                is_vault: false,
            })),
            Some(Wire::File(file)) => Some(NameTarget::File(NamedFile::from_wire(file)?)),
        };
        let leads_to = match (leads_to, wire.details.clone()) {
            (None, Some(details)) => Some(NameTarget::Detailed(None, details.into())),
            (Some(NameTarget::File(file)), Some(details)) => {
                Some(NameTarget::Detailed(Some(file), details.into()))
            }
            (target, _) => target,
        };
        Ok(Self { key, leads_to })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_distinguished_by_kind() {
        let keys = [
            NameKey::of_vault("a"),
            NameKey::of_vault("b"),
            NameKey::of_file("a", ""),
            NameKey::of_file("a", "b"),
            NameKey::of_file("a", "b/c"),
            NameKey::of_file("b", "a"),
            NameKey::of_version("a", 1),
            NameKey::of_version("a", 11),
        ];
        for (n, key) in keys.iter().enumerate() {
            assert!(!keys[..n].contains(key), "{n}");
        }
        assert_eq!(NameKey::of_file("vlt_1", "a.txt"), NameKey::of_file("vlt_1", "a.txt"));
    }

    #[test]
    fn encrypted_version_is_hidden_from_older_edges() {
        let content = ContentId::try_from(&[7; 32][..]).unwrap();
        let file = NamedFile { content, file: "f".into(), version: 1, media_type: "".into() };
        let encryption = Some(event::Encryption { key_id: "k".into(), size: 9 });
        let details = event::FileDetails { encryption, ..event::FileDetails::default() };
        let name = Name {
            key: NameKey::of_file("v", "a"),
            leads_to: Some(NameTarget::Detailed(Some(file), details.into())),
        };
        let wire = name.to_wire();
        assert!(wire.leads_to.is_none() && wire.details.is_none());
        assert_eq!(Name::from_wire(&wire).unwrap(), name);
    }

    #[test]
    fn split_version_is_hidden_from_edges_that_unwrap_once() {
        let content = ContentId::try_from(&[7; 32][..]).unwrap();
        let file = NamedFile { content, file: "f".into(), version: 1, media_type: "".into() };
        let parts = vec![event::SplitPart { id: vec![1; 32].into(), size: 9 }; 2];
        let split = Some(event::SplitFile { parts });
        let details = event::FileDetails { split, ..event::FileDetails::default() };
        let name = Name {
            key: NameKey::of_file("v", "a"),
            leads_to: Some(NameTarget::Detailed(Some(file), details.into())),
        };
        let wire = name.to_wire();
        for visible in [&wire, &unwrap_name(&wire).unwrap()] {
            assert!(visible.leads_to.is_none() && visible.details.is_none());
        }
        assert_eq!(Name::from_wire(&wire).unwrap(), name);
    }

    #[test]
    fn names_are_normalized_to_nfc() {
        assert_eq!(normalize_nfc("u\u{308}.txt"), "\u{fc}.txt");
        assert!(matches!(normalize_nfc("\u{fc}/a b"), Cow::Borrowed(_)));
    }
}
