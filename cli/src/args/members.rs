//! Arguments of `wcdn vaults members` and `wcdn vaults invitations`.

use clap::{
    Args as ClapArgs, Subcommand, ValueEnum,
    builder::{ArgPredicate, NonEmptyStringValueParser},
};
use wcdn_proto::pb::admin::v1::MemberRole;

use super::help::examples;
use crate::text::{self, Moment};

#[derive(Debug, ClapArgs)]
pub(crate) struct MembersArgs {
    #[command(flatten)]
    pub(crate) of: VaultOption,
    #[command(subcommand)]
    pub(crate) command: Option<MembersCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum MembersCommand {
    /// List a vault's members
    #[command(after_long_help = examples(&["wcdn vaults members list --vault photos"]))]
    List,
    /// Share the vault with an API key, or update an existing member
    ///
    /// For an existing member, settings that you omit are unchanged.
    #[command(name = "create")]
    #[command(after_long_help = examples(&["wcdn vaults members create ann --vault photos --role contributor --until 90d"]))]
    Add {
        /// Name or ID of the API key to add. If you are logged in with an API key that is restricted to certain vaults,
        /// KEY must be an ID, not a name
        key: String,
        #[command(flatten)]
        share: ShareArgs,
        /// The member's public key (age1…), from `wcdn vaults identity` on their machine. The public key is used to share the
        /// vault's encryption keys with the member. If you omit this flag, the member's public key is fetched from the
        /// control plane
        #[arg(long, value_name = "PUBLIC_KEY")]
        recipient: Option<String>,
    },
    /// Remove a member, who loses access immediately
    ///
    /// Invitations that the removed member created or accepted are revoked. Removing a member from an encrypted vault
    /// also generates new encryption keys for future uploads. The command lists the members who receive the new
    /// encryption keys.
    #[command(name = "delete")]
    #[command(after_long_help = examples(&["wcdn vaults members delete ann --vault photos"]))]
    Rm {
        /// API key name or ID
        key: String,
        /// Do not rotate an encrypted vault's keys, even though the removed member still has them
        #[arg(long)]
        keep_keys: bool,
        /// Rotate the keys without a confirmation prompt. It appears only on a terminal: scripts delete without --yes
        #[arg(long, short)]
        yes: bool,
    },
    /// Leave a vault that is shared with you; requires only the files:read scope
    #[command(after_long_help = examples(&["wcdn vaults members leave --vault photos"]))]
    Leave,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct InvitationsArgs {
    #[command(flatten)]
    pub(crate) of: VaultOption,
    #[command(subcommand)]
    pub(crate) command: Option<InvitationsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum InvitationsCommand {
    /// List the invitations that can still be accepted
    #[command(after_long_help = examples(&["wcdn vaults invitations list --vault photos"]))]
    List,
    /// Create an invitation code for `wcdn vaults join`. The code is shown only once
    #[command(after_long_help = examples(&["wcdn vaults invitations create --vault photos --role contributor --expires 2d"]))]
    Create {
        #[command(flatten)]
        share: ShareArgs,
        /// When the invitation code expires: a timestamp or a duration, at most a month from now [default: 7d]
        #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
        expires: Option<Moment>,
        /// Number of API keys that can accept the invitation
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
        uses: u32,
    },
    /// Revoke an invitation
    #[command(after_long_help = examples(&["wcdn vaults invitations delete --vault photos \"$INVITATION_ID\""]))]
    Delete {
        /// Invitation ID, from `wcdn vaults invitations list --vault VAULT`
        id: String,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct VaultOption {
    /// Vault name or ID (required, unless you pass --site)
    // Clap cannot require a global option. Parsing still fails without it, because the field is not an `Option`.
    #[arg(id = "--vault", long = "vault", global = true, required = false, value_name = "VAULT")]
    #[arg(default_value_if("site", ArgPredicate::IsPresent, ""))]
    pub(crate) vault: String,
    /// Use this site's vault
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "--vault", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
}

/// The role and expiry of a vault membership.
#[derive(Debug, ClapArgs)]
pub(crate) struct ShareArgs {
    /// The member's role in the vault. A role never allows more than the scopes of the member's API key [default:
    /// viewer]
    #[arg(long, value_name = "ROLE")]
    pub(crate) role: Option<RoleArg>,
    /// When the membership expires: a timestamp, a duration such as 90d, or "never" [default: never]
    #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
    pub(crate) until: Option<Moment>,
}

/// Role of a vault member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum RoleArg {
    /// Can list and download files
    Viewer,
    /// Can list, download, upload, update and trash files
    Contributor,
    /// Has full control, including sharing and deleting the vault
    Owner,
}

impl RoleArg {
    pub(crate) fn to_wire(self) -> MemberRole {
        match self {
            Self::Viewer => MemberRole::Viewer,
            Self::Contributor => MemberRole::Contributor,
            Self::Owner => MemberRole::Owner,
        }
    }
}
