//! The result of resolving a URL: which content it names, where that is stored, how it is described and who is billed.

pub(super) mod id_file;
pub(super) mod image;
pub(super) mod ipfs_file;
pub(super) mod overrides;
pub(super) mod stored_headers;
pub(super) mod vault_file;
pub(super) mod walrus_site_file;

use std::{mem, sync::Arc, time::Duration};

use http::{HeaderMap, HeaderValue, StatusCode};
use wcdn_types::ContentId;

use self::{
    id_file::IdVault, ipfs_file::IpfsFile, vault_file::VaultFile, walrus_site_file::WalrusSiteFile,
};
use super::{
    authorize::{Addressing, Identity, vault::ResponseAudience},
    context::Edge,
    error::ServeError,
    images::{variant::SelectedVariant, warning::X_IMAGE_WARNING},
    response::{About, CacheResult, Facts},
};
use crate::{
    content::{OwnerMetadata, ServedFrom, etag},
    entry::Level,
    names::{FileVersion, FormerFile, VaultSettings},
    object,
};

/// Content that a URL resolves to.
pub(super) struct Resource {
    pub(super) identity: Identity,
    pub(super) kind: ResourceKind,
    pub(super) id_vault: IdVault,
}

/// The origin of a resource's metadata.
pub(super) enum ResourceKind {
    /// A blob or a quilt file, described by its own bytes and tags.
    Plain,
    /// A blob that a Sui object's attributes describe.
    SuiObject(Box<object::Held>),
    /// A quilt file, requested by the ID that it had before repacking.
    Repacked(Box<FormerFile>),
    Vault(VaultFile),
    WalrusSite(Box<WalrusSiteFile>),
    Ipfs(Box<IpfsFile>),
}

/// The vault and the file version that a response is billed to.
pub(super) type BilledFile = (Arc<VaultSettings>, Arc<FileVersion>);

impl AsRef<Identity> for Resource {
    fn as_ref(&self) -> &Identity {
        &self.identity
    }
}

impl Resource {
    pub(super) fn new(identity: Identity, kind: ResourceKind) -> Self {
        Self { identity, kind, id_vault: IdVault::None }
    }

    /// Creates a resource whose URL contains a Walrus or Sui ID.
    pub(super) fn by_id(content: ContentId, kind: ResourceKind) -> Self {
        Self::new(Identity::new(content, Addressing::Id), kind)
    }

    /// Returns the status of a complete response. A site's error page has another status than 200.
    pub(super) fn status(&self) -> StatusCode {
        match &self.kind {
            ResourceKind::Vault(file) => file.status,
            ResourceKind::WalrusSite(file) => file.status,
            _ => StatusCode::OK,
        }
    }

    /// Returns the vault's file that is served, by name or by ID.
    pub(super) fn vault_file(&self) -> Option<&VaultFile> {
        match (&self.kind, &self.id_vault) {
            (ResourceKind::Vault(file), _) => Some(file),
            (_, IdVault::Serves(served)) => Some(&served.file),
            _ => None,
        }
    }

    /// Returns the variant, if the response is a resized image.
    pub(super) fn image(&self) -> Option<SelectedVariant> {
        match &self.kind {
            ResourceKind::Vault(file) => file.image,
            _ => None,
        }
    }

    /// Applies the resource's validators and headers to the facts that the content provides.
    pub(super) fn describe(&self, edge: &Edge, facts: &mut Facts) {
        match &self.kind {
            ResourceKind::Plain => {}
            ResourceKind::SuiObject(object) => *facts = facts.clone().of_object(object),
            ResourceKind::Repacked(former) => {
                facts.about = Self::under_former_id(former, &facts.about)
            }
            ResourceKind::Vault(file) => facts.terms = Some(file.headers(&edge.names, facts)),
            ResourceKind::WalrusSite(file) => facts.terms = Some(file.headers()),
            ResourceKind::Ipfs(file) => {
                facts.about = About::Described(Box::new(file.metadata(facts)))
            }
        }
        if let IdVault::Serves(served) = &self.id_vault {
            facts.terms = Some(served.headers(facts, &self.kind));
        }
    }

    /// Returns the facts that are known without reading the content, if its own `ETag` is `etag`.
    pub(super) fn expected_facts(&self, edge: &Edge, etag: HeaderValue, level: Level) -> Facts {
        let about = About::Arriving { etag, media: None };
        let mut facts = Facts::of_id(about, CacheResult::Asked(level), ServedFrom::Edge);
        self.describe(edge, &mut facts);
        facts
    }

    /// Returns whether the bytes are always authenticated, even if their blob cannot be verified.
    pub(super) fn is_always_verified(&self) -> bool {
        match &self.kind {
            ResourceKind::Vault(file) => file.key.is_some() || file.image.is_some(),
            ResourceKind::WalrusSite(_) | ResourceKind::Ipfs(_) => true,
            _ => false,
        }
    }

    /// Adds the headers that depend on the URL rather than on the content.
    pub(super) fn add_url_headers(&self, headers: &mut HeaderMap) {
        if let Some(warning) = self.vault_file().and_then(|file| file.image_warning) {
            headers.insert(X_IMAGE_WARNING, warning.header_value());
        }
        match &self.kind {
            ResourceKind::WalrusSite(file) => file.add_hsts(headers),
            ResourceKind::Ipfs(file) => file.path_headers.add_to(headers),
            _ => {}
        }
    }

    /// Removes the origins' messages from a read error, if the client must not learn the content's ID.
    pub(super) fn redact(&self, error: ServeError) -> ServeError {
        let is_id_secret = match &self.kind {
            ResourceKind::Repacked(_) => true,
            ResourceKind::Vault(file) => {
                file.key.is_some() || file.access.audience() != ResponseAudience::Public
            }
            _ => false,
        };
        if is_id_secret { error.without_origin_details() } else { error }
    }

    /// Returns whether bytes that were read for `earlier` are also this resource's bytes.
    pub(super) fn has_bytes_of(&self, earlier: &Self) -> bool {
        let is_read_alike = match (&self.kind, &earlier.kind) {
            (ResourceKind::Vault(now), ResourceKind::Vault(then)) => {
                now.file.encryption == then.file.encryption && now.image == then.image
            }
            (ResourceKind::WalrusSite(now), ResourceKind::WalrusSite(then)) => {
                Arc::ptr_eq(&now.file, &then.file)
            }
            (now, then) => mem::discriminant(now) == mem::discriminant(then),
        };
        is_read_alike && self.identity.content == earlier.identity.content
    }

    /// Returns whether both are the same resized image of one version, whose content ID changes when it is certified.
    pub(super) fn is_same_variant(&self, earlier: &Self) -> bool {
        let (ResourceKind::Vault(now), ResourceKind::Vault(then)) = (&self.kind, &earlier.kind)
        else {
            return false;
        };
        let is_same_version = now.file.id == then.file.id && now.file.version == then.file.version;
        is_same_version && now.image.is_some() && now.image == then.image
    }

    /// Returns `earlier` with the current access rights, if this resource is an upload that has just overwritten it.
    pub(super) fn overwritten_version(&self, mut earlier: Self) -> Option<Self> {
        let (ResourceKind::Vault(now), ResourceKind::Vault(then)) = (&self.kind, &mut earlier.kind)
        else {
            return None;
        };
        then.access = now.access;
        let is_overwritten = now.file.pending.is_some() && now.file.supersedes(&then.file);
        is_overwritten.then_some(earlier)
    }

    /// Returns the file to bill. Without one, traffic is counted by content ID.
    pub(super) fn into_billed_file(self) -> Option<BilledFile> {
        let file = match (self.kind, self.id_vault) {
            (ResourceKind::Vault(file), _) => file,
            (_, IdVault::Serves(served)) => served.file,
            _ => return None,
        };
        Some((file.vault, file.file))
    }

    /// Describes a repacked file without its current ID, which opens a quilt with other files.
    fn under_former_id(former: &FormerFile, about: &About) -> About {
        let owner_headers = match about {
            About::Entry(entry) => entry.owner_headers().cloned().unwrap_or_default(),
            About::Described(described) => Arc::clone(&described.owner_headers),
            About::Arriving { .. } => Arc::default(),
        };
        About::Described(Box::new(OwnerMetadata {
            etag: etag::etag(former),
            media: about.media().cloned(),
            owner_headers,
            age: Duration::from_secs(about.age()),
        }))
    }
}
