//! Every vault setting: its field, its declaration, and its conversions to and from gRPC.
//!
//! Each function here lists all settings without `..`, so the compiler points at every place that a new one needs. `CONTRIBUTING.md` lists
//! the other files.

use std::sync::LazyLock;

use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::pb::{
    admin::v1::{self as admin, VaultAccess},
    edge::v1::{self as edge, NamedVault},
};

use super::access::{VaultAccessPolicy, VaultUse};
use crate::{
    s3::access::grants::PublicAccess,
    settings::{
        Carrier::{Catalog, Edges, Exports},
        SetBy::{Creator, Operator, Writer},
        Setting, Settings,
        Value::{Access, Bytes, DisplayName, Epochs, Flag, Referrers, Seconds, Tags, Text},
        setting,
    },
    validate::InvalidField,
};

/// The columns of the vault `v` that hold its settings.
pub(crate) static SETTINGS_COLUMNS: LazyLock<String> =
    LazyLock::new(|| VaultSettings::column_list("v"));

/// Settings that a caller with write access to the vault can change. A new vault starts from [`Self::standard`].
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
    /// Whether the control plane encrypts new versions. It excludes `is_encrypted`.
    pub server_side_encryption: bool,
    /// Whether `server_side_encryption` follows from `access`. Otherwise it was requested, and cannot be disabled.
    pub automatic_encryption: bool,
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

/// Optional rules for serving a vault's files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeliverySettings {
    /// Whether image options, such as the `width` query parameter, resize images.
    pub resizes_images: bool,
    /// Whether a request with image options gets an error instead of the original.
    pub strict_images: bool,
    /// The hosts whose pages may embed the files, in lowercase ASCII. Empty allows all.
    pub allowed_referrers: Vec<String>,
    /// Whether versions other than the current one require an API key.
    pub hides_old_versions: bool,
}

/// A partial update of a vault. Fields that are `None` stay unchanged.
#[derive(Debug, Clone, Default)]
pub struct VaultChange {
    pub name: Option<String>,
    pub owner: Option<String>,
    pub tags: Option<Vec<String>>,
    pub epochs: Option<u32>,
    pub renews: Option<bool>,
    pub batches: Option<bool>,
    pub batch_delay_s: Option<u32>,
    pub max_bytes: Option<u64>,
    pub backend: Option<String>,
    pub access: Option<VaultAccessPolicy>,
    pub max_age_s: Option<u32>,
    pub is_site: Option<bool>,
    pub compresses: Option<bool>,
    pub repacks: Option<bool>,
    pub resizes_images: Option<bool>,
    pub strict_images: Option<bool>,
    pub allowed_referrers: Option<Vec<String>>,
    pub hides_old_versions: Option<bool>,
    /// Whether the caller requests server-side encryption, which then no longer depends on `access`.
    pub server_side_encryption: bool,
    /// The S3 settings from which `access` follows.
    pub public_access: Option<PublicAccess>,
}

/// Error text for storage settings on a vault that Tusky stores.
pub const TUSKY_SETTINGS_CONFLICT: &str = "is a Tusky endpoint, which controls retention and batching itself; omit epochs, renew and batch, or turn them off";

impl Settings for VaultSettings {
    #[rustfmt::skip]
    fn declare(&mut self) -> Vec<Setting<'_>> {
        let Self {
            owner, tags, epochs, renews, batches, batch_delay_s, max_bytes, backend, is_encrypted,
            server_side_encryption, automatic_encryption, access, max_age_s, is_site, compresses, repacks,
            delivery: DeliverySettings { resizes_images, strict_images, allowed_referrers, hides_old_versions },
        } = self;
        vec![
            setting("owner", "owner", DisplayName(owner), Operator, &[Catalog, Edges]),
            setting("tags", "tags", Tags(tags), Writer, &[Catalog, Exports]),
            setting("epochs", "epochs", Epochs(epochs), Writer, &[Catalog, Exports]),
            setting("renews", "renew", Flag(renews), Writer, &[Catalog, Exports]),
            setting("batches", "batch", Flag(batches), Writer, &[Catalog, Exports]),
            setting("batch_delay_s", "batchDelay", Seconds(batch_delay_s, 3_600, "one hour"), Writer, &[Catalog, Exports]),
            setting("repacks", "repack", Flag(repacks), Writer, &[Catalog, Exports]),
            // A quota and a Tusky endpoint belong to one deployment. `size_limit` keeps a tenant below the operator's quota.
            setting("max_bytes", "maxBytes", Bytes(max_bytes), Writer, &[Catalog]),
            setting("backend", "backend", Text(backend), Writer, &[Catalog]),
            setting("encrypted", "encrypted", Flag(is_encrypted), Creator, &[Catalog, Exports]),
            setting("server_side_encryption", "serverSideEncryption", Flag(server_side_encryption), Writer, &[Catalog, Edges, Exports]),
            setting("automatic_encryption", "automaticEncryption", Flag(automatic_encryption), Writer, &[Catalog, Exports]),
            // An import compares the exported access with its vault's, and creates only private vaults.
            setting("access", "access", Access(access), Writer, &[Catalog, Edges, Exports]),
            setting("max_age_s", "maxAge", Seconds(max_age_s, 365 * 86_400, "one year"), Writer, &[Catalog, Edges, Exports]),
            // An imported catalog must not start to serve index pages, redirects and headers.
            setting("site", "site", Flag(is_site), Writer, &[Catalog, Edges]),
            setting("compress", "compress", Flag(compresses), Writer, &[Catalog, Edges, Exports]),
            setting("resize_images", "resizeImages", Flag(resizes_images), Writer, &[Catalog, Edges, Exports]),
            setting("strict_images", "strictImages", Flag(strict_images), Writer, &[Catalog, Edges, Exports]),
            setting("allowed_referrers", "allowedReferrers", Referrers(allowed_referrers), Writer, &[Catalog, Edges, Exports]),
            setting("hide_old_versions", "hideOldVersions", Flag(hides_old_versions), Writer, &[Catalog, Edges, Exports]),
        ]
    }
}

impl VaultSettings {
    /// Returns the validated settings for a new vault. The caller sets the owner.
    pub fn from_request(request: admin::CreateVaultRequest) -> Result<Self, InvalidField> {
        #[rustfmt::skip]
        let admin::CreateVaultRequest {
            name: _, owner: _, no_renew, no_batch, tags, epochs, renew, batch, batch_delay_s,
            max_bytes, backend, encrypted, server_side_encryption, access, max_age_s, site, compress,
            repack, resize_images, strict_images, no_strict_images, allowed_referrers,
            hide_old_versions, show_old_versions,
        } = request;
        // Tusky decides retention and batching itself.
        let uses_publishers = backend.is_empty();
        let access = match access {
            0 => VaultAccessPolicy::default(),
            number => parse_access(number)?,
        };
        let requested = Self {
            owner: String::new(),
            tags,
            epochs,
            renews: renew || (uses_publishers && !no_renew),
            batches: batch || (uses_publishers && !no_batch),
            batch_delay_s,
            max_bytes,
            backend,
            is_encrypted: encrypted,
            server_side_encryption,
            automatic_encryption: false,
            access,
            max_age_s,
            is_site: site,
            compresses: compress,
            repacks: false,
            delivery: DeliverySettings {
                resizes_images: resize_images,
                strict_images: strict_images || !no_strict_images,
                allowed_referrers,
                hides_old_versions: hide_old_versions || !show_old_versions,
            },
        };
        requested.for_new_vault(repack)
    }

    /// Applies the defaults that depend on other settings, and validates the result.
    pub(super) fn for_new_vault(mut self, repacks: Option<bool>) -> Result<Self, InvalidField> {
        self.match_encryption_to_access(VaultUse::Files);
        // The patch ID of ciphertext is of no use outside WCDN, so it may change.
        self.repacks = repacks.unwrap_or(self.server_side_encryption);
        self.validate_changes(&Self::default())?;
        Ok(self)
    }

    /// Whether the vault uses Tusky but sets options that Tusky controls.
    pub fn conflicts_with_tusky(&self) -> bool {
        !self.backend.is_empty() && (self.epochs > 0 || self.renews || self.batches)
    }

    /// Returns a gRPC vault that has only the settings.
    pub(super) fn into_wire(self) -> admin::Vault {
        #[rustfmt::skip]
        let Self {
            owner, tags, epochs, renews, batches, batch_delay_s, max_bytes, backend, is_encrypted,
            server_side_encryption, automatic_encryption, access, max_age_s, is_site, compresses, repacks,
            delivery: DeliverySettings { resizes_images, strict_images, allowed_referrers, hides_old_versions },
        } = self;
        admin::Vault {
            owner,
            tags,
            epochs,
            renew: renews,
            batch: batches,
            batch_delay_s,
            max_bytes,
            backend,
            encrypted: is_encrypted,
            server_side_encryption,
            automatic_encryption,
            access: VaultAccess::from(access).into(),
            max_age_s,
            site: is_site,
            compress: compresses,
            repack: repacks,
            resize_images: resizes_images,
            strict_images,
            allowed_referrers,
            hide_old_versions: hides_old_versions,
            ..admin::Vault::default()
        }
    }

    /// Returns the record with which edges serve the vault's named URLs. A test compares it with the declarations.
    pub fn to_edge(&self, id: String, link_keys: Vec<edge::LinkKey>) -> NamedVault {
        let vault = NamedVault {
            id,
            link_keys,
            access: edge::Access::from(self.access).into(),
            max_age_s: self.max_age_s,
            site: self.is_site,
            compress: self.compresses,
            owner_key: OwnerKey::new(&self.owner).0,
            ..NamedVault::default()
        };
        self.delivery.applied_to(vault.encrypted(self.server_side_encryption))
    }

    /// Returns the REST name of the setting that a validation error calls `field`.
    pub fn json_name(field: &str) -> Option<&'static str> {
        Self::declarations().iter().find(|it| it.column == field).map(|it| it.json_name)
    }
}

impl DeliverySettings {
    /// Adds the settings to the record that edges receive.
    pub fn applied_to(&self, vault: NamedVault) -> NamedVault {
        NamedVault {
            resize_images: self.resizes_images,
            strict_images: self.strict_images,
            allowed_referrers: self.allowed_referrers.clone(),
            hide_old_versions: self.hides_old_versions,
            ..vault
        }
        .guarded()
    }
}

impl VaultChange {
    /// Converts a request. The caller validates the name; [`crate::Store::update_vault`] validates the settings.
    pub fn from_request(request: admin::UpdateVaultRequest) -> Result<Self, InvalidField> {
        #[rustfmt::skip]
        let admin::UpdateVaultRequest {
            vault: _, revision: _, name, owner, tags, epochs, renew, batch, batch_delay_s, max_bytes,
            backend, server_side_encryption, access, max_age_s, site, compress, repack, resize_images,
            strict_images, allowed_referrers, hide_old_versions,
        } = request;
        Ok(Self {
            name,
            owner,
            tags: tags.map(|list| list.tags),
            epochs,
            renews: renew,
            batches: batch,
            batch_delay_s,
            max_bytes,
            backend,
            access: access.map(parse_access).transpose()?,
            max_age_s,
            is_site: site,
            compresses: compress,
            repacks: repack,
            resizes_images: resize_images,
            strict_images,
            allowed_referrers: allowed_referrers.map(|list| list.hosts),
            hides_old_versions: hide_old_versions,
            server_side_encryption: server_side_encryption == Some(true),
            public_access: None,
        })
    }

    /// Returns the settings that result from applying this update.
    pub fn applied_to(self, old: VaultSettings, usage: VaultUse) -> VaultSettings {
        let starts_resizing = self.resizes_images == Some(true) && !old.delivery.resizes_images;
        let mut settings = VaultSettings {
            owner: self.owner.unwrap_or(old.owner),
            tags: self.tags.unwrap_or(old.tags),
            epochs: self.epochs.unwrap_or(old.epochs),
            renews: self.renews.unwrap_or(old.renews),
            batches: self.batches.unwrap_or(old.batches),
            batch_delay_s: self.batch_delay_s.unwrap_or(old.batch_delay_s),
            max_bytes: self.max_bytes.unwrap_or(old.max_bytes),
            backend: self.backend.unwrap_or(old.backend),
            is_encrypted: old.is_encrypted,
            server_side_encryption: self.server_side_encryption || old.server_side_encryption,
            automatic_encryption: old.automatic_encryption && !self.server_side_encryption,
            access: self.access.unwrap_or(old.access),
            max_age_s: self.max_age_s.unwrap_or(old.max_age_s),
            is_site: self.is_site.unwrap_or(old.is_site),
            compresses: self.compresses.unwrap_or(old.compresses),
            repacks: self.repacks.unwrap_or(old.repacks),
            delivery: DeliverySettings {
                resizes_images: self.resizes_images.unwrap_or(old.delivery.resizes_images),
                strict_images: self
                    .strict_images
                    .unwrap_or(old.delivery.strict_images || starts_resizing),
                allowed_referrers: self.allowed_referrers.unwrap_or(old.delivery.allowed_referrers),
                hides_old_versions: self
                    .hides_old_versions
                    .unwrap_or(old.delivery.hides_old_versions),
            },
        };
        settings.match_encryption_to_access(usage);
        settings
    }
}

fn parse_access(number: i32) -> Result<VaultAccessPolicy, InvalidField> {
    let problem = || format!("is {number}; use 1 (public), 2 (key) or 3 (private)");
    VaultAccessPolicy::from_number(number.into())
        .ok_or_else(|| InvalidField::new("access", problem()))
}

#[cfg(test)]
mod tests;
