//! Vault settings in the CLI: their flags, the requests that the flags become, and how `wcdn vaults show` prints them.

use clap::{Args as ClapArgs, ValueEnum};
use wcdn_json::vaults::Vault;
use wcdn_proto::{
    ByteSize, Span,
    pb::admin::v1::{CreateVaultRequest, Referrers, Tags, UpdateVaultRequest, VaultAccess},
};

use super::{delivery::DeliveryArgs, keep_warm::KeepWarmArgs};
use crate::text::count;

/// Settings shared by `vaults create` and `vaults update`.
#[derive(Debug, ClapArgs)]
pub(crate) struct VaultSettingsArgs {
    /// Tag for the vault; can be repeated. The given tags replace the vault's existing tags
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// Storage period for files, in Walrus epochs (two weeks each on mainnet), at most 53. The default, 0, stores files
    /// for the period set on the control plane, normally 26 epochs (one year on mainnet)
    #[arg(long, value_name = "N")]
    pub(crate) epochs: Option<u32>,
    /// Automatically pay to extend each file's storage before it expires. Without renewal, files disappear after their
    /// storage period [default for a new vault: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) renew: Option<bool>,
    /// Store small files on Walrus in batches instead of one by one. Batching costs much less, but each file takes
    /// slightly longer to reach Walrus [default for a new vault: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) batch: Option<bool>,
    /// How long a small file waits for other files to batch with, such as 5m, at most 1h. A longer delay lowers the
    /// cost of slow uploads, but the files reach Walrus later. The default, 0s, uses the control plane's
    /// storing.quilt_delay setting
    #[arg(long, value_name = "DURATION")]
    pub(crate) batch_delay: Option<Span>,
    /// At renewal, rebuild batches without their deleted and replaced files, and merge small batches. This costs less, but
    /// gives files new Walrus IDs. Edges keep serving the old IDs; other Walrus aggregators do not [default for a new vault:
    /// true with server-side encryption, otherwise false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) repack: Option<bool>,
    /// Quota for the total size of all file versions in the vault, such as 50GiB. The default, 0, means no quota
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: Option<ByteSize>,
    /// Store the vault's files in this account at the Tusky storage service. Use the account's name from `wcdn origins list
    /// --publishers`. You cannot combine this flag with --epochs, --renew or --batch. By default, or if NAME is empty,
    /// files are stored on Walrus without a third-party storage service
    #[arg(long, value_name = "NAME")]
    pub(crate) backend: Option<String>,
    /// Who can fetch the vault's files by name. A vault that is not public encrypts new files. A public one stores them on
    /// Walrus in plain text, which cannot be undone [default for a new vault: private]
    #[arg(long, value_name = "MODE")]
    pub(crate) access: Option<AccessArg>,
    /// Encrypt new and unsent files even while the vault is public, so that Walrus holds only ciphertext. Edges decrypt them
    /// for named and signed URLs. Files already on Walrus stay in plain text. This setting cannot be turned off
    #[arg(long)]
    pub(crate) server_side_encryption: bool,
    /// How long browsers may cache files that they fetch by name, such as 5m. With the default, 0, browsers revalidate
    /// on every request
    #[arg(long, value_name = "DURATION")]
    pub(crate) max_age: Option<Span>,
    /// Serve the vault as a static website: use index.html for folders, and apply the rules in its _redirects and
    /// _headers files. Visitors need a signed URL unless you also pass --access public [default for a new vault: false]
    #[arg(long = "website", alias = "site", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) site: Option<bool>,
    /// Compress responses to named and signed URLs with Brotli or gzip. A compressed response has a different ETag
    /// [default for a new vault: false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) compress: Option<bool>,
    /// Serve old versions (`?version=N`) only to API keys that can read the vault [default for a new vault: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) hide_old_versions: Option<bool>,
    #[command(flatten)]
    pub(crate) delivery: DeliveryArgs,
    #[command(flatten)]
    pub(crate) warm: KeepWarmArgs,
}

/// Access mode of a vault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum AccessArg {
    /// Anyone can fetch the files
    Public,
    /// Fetching a file needs a signed URL, or an API key that can read the vault
    Key,
    /// Fetching a file needs a signed URL
    Private,
}

impl From<AccessArg> for VaultAccess {
    fn from(arg: AccessArg) -> Self {
        match arg {
            AccessArg::Public => Self::Public,
            AccessArg::Key => Self::Key,
            AccessArg::Private => Self::Private,
        }
    }
}

impl VaultSettingsArgs {
    /// Returns the request for a vault without end-to-end encryption.
    pub(crate) fn to_create_request(&self, name: String, owner: String) -> CreateVaultRequest {
        CreateVaultRequest {
            name,
            owner,
            tags: self.tags.clone(),
            epochs: self.epochs.unwrap_or(0),
            renew: self.renew == Some(true),
            no_renew: self.renew == Some(false),
            max_bytes: self.max_bytes.map_or(0, ByteSize::bytes),
            batch: self.batch == Some(true),
            no_batch: self.batch == Some(false),
            batch_delay_s: self.batch_delay.map_or(0, ceil_seconds),
            backend: self.backend.clone().unwrap_or_default(),
            encrypted: false,
            server_side_encryption: self.server_side_encryption,
            // An older control plane would default to public.
            access: self.access.map_or(VaultAccess::Private, VaultAccess::from).into(),
            max_age_s: self.max_age.map_or(0, ceil_seconds),
            site: self.site.unwrap_or(false),
            compress: self.compress.unwrap_or(false),
            repack: self.repack,
            resize_images: self.delivery.resize_images.unwrap_or(false),
            strict_images: self.delivery.strict_images == Some(true),
            no_strict_images: self.delivery.strict_images == Some(false),
            allowed_referrers: self.delivery.referrers().unwrap_or_default(),
            hide_old_versions: self.hide_old_versions == Some(true),
            show_old_versions: self.hide_old_versions == Some(false),
        }
    }

    /// Returns the request that keeps the vault's name and owner. `clears_tags` removes its tags.
    pub(crate) fn to_update_request(&self, vault: String, clears_tags: bool) -> UpdateVaultRequest {
        let sets_tags = clears_tags || !self.tags.is_empty();
        UpdateVaultRequest {
            vault,
            revision: 0,
            name: None,
            owner: None,
            tags: sets_tags.then(|| Tags { tags: self.tags.clone() }),
            epochs: self.epochs,
            renew: self.renew,
            max_bytes: self.max_bytes.map(ByteSize::bytes),
            batch: self.batch,
            batch_delay_s: self.batch_delay.map(ceil_seconds),
            backend: self.backend.clone(),
            access: self.access.map(|arg| VaultAccess::from(arg).into()),
            max_age_s: self.max_age.map(ceil_seconds),
            site: self.site,
            compress: self.compress,
            repack: self.repack,
            resize_images: self.delivery.resize_images,
            strict_images: self.delivery.strict_images,
            allowed_referrers: self.delivery.referrers().map(|hosts| Referrers { hosts }),
            hide_old_versions: self.hide_old_versions,
            server_side_encryption: self.server_side_encryption.then_some(true),
        }
    }
}

/// Returns the label and the value of each line of `wcdn vaults show`. `size` formats a number of bytes.
pub(crate) fn describe(vault: Vault, size: impl Fn(u64) -> String) -> Vec<(&'static str, String)> {
    // Without `..`, a new field does not compile until it is shown.
    #[rustfmt::skip]
    let Vault {
        id, name, owner, tags, epochs, renew, max_bytes, batch, batch_delay, backend, encrypted,
        server_side_encryption, automatic_encryption, plain_text_files, access, max_age, site, hosted_site, compress,
        resize_images, strict_images, allowed_referrers, hide_old_versions, repack, files, bytes,
        created_at, created_by, revision: _,
    } = vault;
    let yes_no = |flag| if flag { "yes" } else { "no" }.to_owned();
    let quota = max_bytes.map_or_else(String::new, |quota| format!(" (quota: {})", size(quota)));
    let delay = batch_delay
        .map_or_else(String::new, |seconds| format!(" (delay: {})", Span::secs(seconds.into())));
    let max_age = match max_age {
        0 => String::new(),
        seconds => Span::secs(seconds.into()).to_string(),
    };
    let hosted_site = hosted_site.map(|name| format!("holds the site {name:?}"));
    let mode = if automatic_encryption { "server-side, while not public" } else { "server-side" };
    let encryption = match (server_side_encryption, plain_text_files) {
        (true, Some(plain @ 1..)) => format!("{mode} ({} in plain text)", count(plain, "file")),
        (true, _) => mode.to_owned(),
        (false, _) => yes_no(encrypted),
    };
    let referrers = match allowed_referrers.as_slice() {
        [] => "any".to_owned(),
        hosts => hosts.join(", "),
    };
    vec![
        ("id", id),
        ("name", name),
        ("owner", owner),
        ("tags", tags.join(", ")),
        ("files", files.to_string()),
        ("size", format!("{}{quota}", size(bytes))),
        ("storage epochs", epochs.map_or("server default".to_owned(), |it| it.to_string())),
        ("auto-renew", yes_no(renew)),
        ("batching", format!("{}{delay}", yes_no(batch))),
        ("repacking", yes_no(repack)),
        ("backend", backend.unwrap_or_else(|| "Walrus publishers".to_owned())),
        ("encrypt uploads", encryption),
        ("access", access.unwrap_or_default()),
        ("max age", max_age),
        ("website", hosted_site.unwrap_or_else(|| yes_no(site))),
        ("compression", yes_no(compress)),
        ("image resizing", yes_no(resize_images)),
        ("strict images", yes_no(strict_images)),
        ("referrers", referrers),
        ("old versions", if hide_old_versions { "hidden" } else { "served" }.to_owned()),
        ("created", created_at.unwrap_or_default()),
        ("created by", created_by),
    ]
}

/// Converts a duration to whole seconds, rounding up. Overflow saturates, and the control plane rejects that value.
fn ceil_seconds(span: Span) -> u32 {
    u32::try_from(span.duration().as_millis().div_ceil(1_000)).unwrap_or(u32::MAX)
}
