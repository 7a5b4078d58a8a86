//! Arguments of `wcdn vaults`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};

use super::{
    ExportArgs, ImportFilesArgs, InvitationsArgs, MembersArgs, WaitArgs,
    help::{self, examples},
    keep_warm::STATUS_HELP,
    tenants::{CHANGE_HELP, CapArgs, SubjectArgs, SuspendArgs},
    vault_settings::{AccessArg, VaultSettingsArgs},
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
    #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// List only vaults with this tag
    #[arg(long, value_name = "TAG", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct FollowArgs {
    /// Vault name or ID
    pub(crate) vault: String,
    /// Sui address to follow. Omit it to see the status, or to change only the trusted senders
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) address: Option<String>,
    /// If the vault does not exist, create it with this access mode and with image resizing. An existing vault is not
    /// changed, and must have this mode [default: the vault must exist]
    #[arg(long, value_name = "MODE", requires = "address")]
    pub(crate) access: Option<AccessArg>,
    /// Also add the blobs that this address sends, such as your publisher. "anyone" trusts every sender. Repeatable
    #[arg(long, value_name = "SENDER")]
    pub(crate) trust: Vec<String>,
    /// Stop trusting this sender, and move the files of its blobs to the trash. Repeatable
    #[arg(long, value_name = "SENDER")]
    pub(crate) distrust: Vec<String>,
    /// List the blobs that were skipped, with the reasons
    #[arg(long, conflicts_with_all = ["address", "access", "trust", "distrust"])]
    pub(crate) skipped: bool,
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
    /// and exits with 1 if one of them is current. Exported keys cannot be revoked. The command prints the date until which the
    /// catalog is valid. A renewal can give files new IDs, so export it again after each renewal and before that date.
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
    #[command(after_long_help = examples(&["wcdn vaults list --tenant shop"]))]
    List {
        #[command(flatten)]
        list: VaultsListArgs,
    },
    /// Create a vault. It is private and encrypted unless you pass --access public
    #[command(after_long_help = examples(&[
        "wcdn vaults create invoices --tenant shop",
        "wcdn vaults create photos --access public --epochs 10",
        "wcdn vaults create www --access public --website",
        "wcdn vaults create backups --encrypted --recovery-file recovery-code.txt",
    ]))]
    Create {
        /// Unique name for the vault
        name: String,
        /// Tenant that owns the vault. A tenant is a customer or team, and an API key can be restricted to the vaults
        /// that one tenant owns [default: the tenant of your API key]
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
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
    /// Keep a vault in step with the blobs that a Sui address owns, or show its progress
    ///
    /// Following needs no wallet key, and buys no storage. A blob becomes the file BLOB_ID, and a quilt becomes the folder
    /// QUILT_ID with its files. When a blob leaves the address, its files move to the trash. Other files are never changed.
    ///
    /// Anyone can send a blob to an address, so only the blobs that the address stored itself are added, unless you pass
    /// --trust. The control plane keeps following after the command ends, for as long as your API key is valid.
    #[command(after_long_help = examples(&[
        "wcdn vaults follow nfts \"$ADDRESS\" --access public",
        "wcdn vaults follow nfts --skipped",
        "wcdn vaults follow nfts --trust \"$PUBLISHER_ADDRESS\"",
    ]))]
    Follow(FollowArgs),
    /// Stop following a Sui address. The vault keeps its files
    #[command(after_long_help = examples(&["wcdn vaults unfollow nfts"]))]
    Unfollow {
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
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT")]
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
    #[command(after_long_help = examples(&["wcdn vaults reserved --tenant shop"]))]
    Reserved {
        /// List only names that are reserved for this tenant
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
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
