//! Arguments of `wcdn vaults`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::{ByteSize, Span, pb::admin::v1::VaultAccess};

use super::{
    ExportArgs, ImportFilesArgs, InvitationsArgs, MembersArgs, WaitArgs,
    delivery::DeliveryArgs,
    help::{self, examples},
    keep_warm::{KeepWarmArgs, STATUS_HELP},
    tenants::{CHANGE_HELP, CapArgs, SubjectArgs, SuspendArgs},
};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct VaultsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<VaultsGroup>,
    #[command(flatten)]
    pub(crate) list: VaultsListArgs,
}

/// List filters. Empty values are rejected, because they would match everything.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct VaultsListArgs {
    /// List only vaults whose names contain this text, ignoring case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) search: Option<String>,
    /// List only this tenant's vaults
    #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// List only vaults with this tag
    #[arg(long, value_name = "TAG", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
}

/// The verbs of `wcdn vaults`, and the nouns below it.
#[derive(Debug, Subcommand)]
pub(crate) enum VaultsGroup {
    #[command(flatten)]
    Manage(Box<VaultsCommand>),
    /// Export a vault's files, a list of their versions, or its catalog with encryption keys
    ///
    /// The exported list has one row per file version, oldest first, with the current version last. `wcdn vaults import blobs`
    /// can import the list into this or another WCDN network. Files in the trash are not exported.
    ///
    /// --catalog also includes metadata, headers and the vault's encryption keys. `wcdn vaults import catalog` adds
    /// it to another deployment without storing the files again. The command reports the versions that are not on Walrus,
    /// and exits with 1 if one of them is current. Exported keys cannot be revoked.
    ///
    /// --to downloads each file's current version from the nearest region, and verifies its content. If you export to
    /// the same folder again, files that are already fully downloaded are skipped. The checksums of downloaded files
    /// are saved in FOLDER/.wcdn-export. If a file's name is invalid on the local file system, the command reports it
    /// and saves the file as .wcdn-aside/FILE_ID.
    #[command(after_long_help = examples(&[
        "wcdn vaults export photos --list photos.csv --to photos/",
        "wcdn vaults export photos --catalog photos.age --recipient \"$PUBLIC_KEY\"",
    ]) + help::EXPORT)]
    Export(ExportArgs),
    /// Import files from a catalog or the Tusky storage service, or add files that are already on Walrus
    #[command(after_long_help = examples(&["wcdn vaults import blobs files.csv --vault photos"]))]
    Import(ImportFilesArgs),
    /// List and manage the API keys that a vault is shared with
    ///
    /// Without a subcommand, lists the vault's members. A member's permissions are limited both by its role and by the
    /// scopes of its API key.
    #[command(after_long_help = examples(&[
        "wcdn vaults members list --vault photos",
        "wcdn vaults members create ann --vault photos --role contributor --until 90d",
    ]) + help::MEMBERS)]
    Members(MembersArgs),
    /// List, create and delete invitations to a vault
    #[command(after_long_help = examples(&["wcdn vaults invitations create --vault photos"]) + help::INVITATIONS)]
    Invitations(InvitationsArgs),
    /// Accept an invitation to become a member of a vault
    #[command(after_long_help = examples(&["wcdn vaults join \"$INVITATION_CODE\""]) + help::JOIN)]
    Join {
        /// Invitation code printed by `wcdn vaults invitations create --vault VAULT`
        code: String,
    },
    /// Show your public key, which a vault owner needs in order to share an encrypted vault with you
    ///
    /// Your private key is generated on first use and stored next to the configuration file. If you lose your private
    /// key, you can no longer decrypt your vaults. To regain access to a vault, ask its owner to add your new public
    /// key, or run `wcdn vaults recover` with the recovery code.
    #[command(after_long_help = examples(&["wcdn vaults identity"]) + help::IDENTITY)]
    Identity,
}

#[derive(Debug, Subcommand)]
pub(crate) enum VaultsCommand {
    /// List vaults that match all of the filters
    #[command(after_long_help = examples(&["wcdn vaults list --owner shop"]))]
    List {
        #[command(flatten)]
        list: VaultsListArgs,
    },
    /// Create a vault
    #[command(after_long_help = examples(&[
        "wcdn vaults create photos --owner shop --epochs 10 --renew",
        "wcdn vaults create www --website --batch",
        "wcdn vaults create invoices --server-side-encryption",
        "wcdn vaults create backups --encrypted --recovery-file recovery-code.txt",
    ]))]
    Create {
        /// Unique name for the vault
        name: String,
        /// Tenant that owns the vault. A tenant is a customer or team, and an API key can be restricted to the vaults
        /// that one tenant owns [default: the tenant of your API key]
        #[arg(long, value_name = "OWNER", default_value = "", hide_default_value = true)]
        owner: String,
        /// Encrypt files locally before upload, so that only the vault's members can read them. Encryption cannot be
        /// turned on or off after the vault is created
        #[arg(long, conflicts_with = "server_side_encryption")]
        encrypted: bool,
        /// Write the encrypted vault's recovery code to this new file instead of showing it on the terminal. Scripts
        /// that create an encrypted vault must pass --recovery-file
        #[arg(long, value_name = "FILE", requires = "encrypted")]
        recovery_file: Option<PathBuf>,
        #[command(flatten)]
        change: VaultSettingsArgs,
    },
    /// Show a vault's settings and size
    #[command(after_long_help = examples(&["wcdn vaults show photos"]))]
    Show {
        /// Vault name or ID
        vault: String,
    },
    /// Show how much of a vault is warm in each region, and why the rest is not
    #[command(after_long_help = examples(&["wcdn vaults warm-status photos"]) + STATUS_HELP)]
    WarmStatus {
        /// Vault name or ID
        vault: String,
    },
    /// Update a vault. Settings that you omit are unchanged
    #[command(after_long_help = examples(&[
        "wcdn vaults update photos --access key --max-age 5m --wait",
        "wcdn vaults update photos --renew=false",
        "wcdn vaults update photos --keep-warm=eu-west,us-west",
    ]))]
    Update {
        /// Vault name or ID
        vault: String,
        /// New name for the vault
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        /// Transfer the vault to this tenant; requires an API key that has access to all vaults
        #[arg(long, value_name = "OWNER")]
        owner: Option<String>,
        /// Remove all of the vault's tags
        #[arg(long, conflicts_with = "tags")]
        no_tags: bool,
        #[command(flatten)]
        change: VaultSettingsArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Generate new encryption keys for an encrypted vault, and share them with its members
    ///
    /// Future uploads use the new encryption keys. Existing files are not re-encrypted.
    #[command(after_long_help = examples(&["wcdn vaults rotate backups"]))]
    Rotate {
        /// Vault name or ID
        vault: String,
        /// If the vault has no recovery code yet, write one to this new file
        #[arg(long, value_name = "FILE")]
        recovery_file: Option<PathBuf>,
    },
    /// Regain access to an encrypted vault with its recovery code
    ///
    /// The recovery code is read from a prompt or from standard input.
    #[command(after_long_help = examples(&["wcdn vaults recover backups < recovery-code.txt"]))]
    Recover {
        /// Vault name or ID
        vault: String,
    },
    /// Permanently delete every file in a vault
    #[command(after_long_help = examples(&["wcdn vaults empty photos --wait"]))]
    Empty {
        /// Vault name or ID
        vault: String,
        /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
        #[arg(long, short)]
        yes: bool,
        /// Proceed even if a site's live deploy uses a file; this can break the site
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Delete a vault
    #[command(name = "delete")]
    #[command(after_long_help = examples(&["wcdn vaults delete photos --files"]))]
    Rm {
        /// Vault name or ID
        vault: String,
        /// Also permanently delete the vault's files. Without this flag, only an empty vault can be deleted
        #[arg(long)]
        files: bool,
        /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Make a vault's URLs return 451 until it is resumed; for operators
    ///
    /// Nothing is deleted. The owner cannot lift the suspension, even by deleting the vault and creating it again.
    #[command(after_long_help = examples(&["wcdn vaults suspend photos --reason phishing --wait"]) + CHANGE_HELP)]
    Suspend {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        args: SuspendArgs,
    },
    /// Lift a vault's suspension; for operators
    #[command(after_long_help = examples(&["wcdn vaults resume photos"]) + CHANGE_HELP)]
    Resume {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Set a vault's monthly traffic cap
    #[command(after_long_help = examples(&["wcdn vaults limit photos --traffic 500GiB"]) + CHANGE_HELP)]
    Limit {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        cap: CapArgs,
    },
    /// List the former names of renamed and deleted vaults; requires an API key that has access to all vaults
    ///
    /// Other tenants cannot use a vault's former name until an operator runs `wcdn vaults release`.
    #[command(after_long_help = examples(&["wcdn vaults reserved --owner shop"]))]
    Reserved {
        /// List only names that are reserved for this tenant
        #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Make the old names of renamed or deleted vaults available to every tenant. This command requires an API key that
    /// has access to all vaults
    #[command(after_long_help = examples(&["wcdn vaults release old-photos"]))]
    Release {
        /// Vault names, from `wcdn vaults reserved`
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
}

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
    /// storage period [default for a new vault: the control plane's storing.renew_by_default setting]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) renew: Option<bool>,
    /// Store small files on Walrus in batches instead of one by one. Batching costs much less, but each file takes
    /// slightly longer to reach Walrus [default for a new vault: the control plane's storing.batch_by_default setting]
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
    /// Who can fetch the vault's files by name. Even in a private vault, anyone who knows a file's Walrus ID can read
    /// the file, unless you use --server-side-encryption or --encrypted [default for a new vault: public, or private with
    /// --server-side-encryption]
    #[arg(long, value_name = "MODE")]
    pub(crate) access: Option<AccessArg>,
    /// Encrypt new and unsent files on the control plane, so that Walrus holds only ciphertext. Edges decrypt them for named and
    /// signed URLs. Files already on Walrus stay in plain text. This setting cannot be turned off
    #[arg(long)]
    pub(crate) server_side_encryption: bool,
    /// How long browsers may cache files that they fetch by name, such as 5m. With the default, 0, browsers revalidate
    /// on every request
    #[arg(long, value_name = "DURATION")]
    pub(crate) max_age: Option<Span>,
    /// Serve the vault as a static website: use index.html for folders, and apply the rules in its _redirects and
    /// _headers files [default for a new vault: false]
    #[arg(long = "website", alias = "site", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) site: Option<bool>,
    /// Compress responses to named and signed URLs with Brotli or gzip. A compressed response has a different ETag
    /// [default for a new vault: false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) compress: Option<bool>,
    /// Serve old versions (`?version=N`) only to API keys that can read the vault [default for a new vault: false]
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
