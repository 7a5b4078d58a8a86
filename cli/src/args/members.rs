//! What can be said of those whom vaults are shared with.

use clap::{Args as ClapArgs, Subcommand, ValueEnum};
use wcdn_proto::pb::admin::v1::MemberRole;

use crate::text::{self, Moment};

#[derive(Debug, ClapArgs)]
pub(crate) struct MembersArgs {
    /// The id or the name of the vault
    pub(crate) vault: String,
    #[command(subcommand)]
    pub(crate) command: Option<MembersCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum MembersCommand {
    /// Share the vault with a key, or change as what: of a member, what is not said stays
    Add {
        /// The id or the name of an API key; a key that is restricted to vaults names ids only
        key: String,
        #[command(flatten)]
        share: ShareArgs,
        /// Its public key, as `wcdn identity` shows it there: an encrypted vault opens for it then, and for no other that the control
        /// plane may name
        #[arg(long, value_name = "AGE1…")]
        recipient: Option<String>,
    },
    /// Share it no longer with a key: it counts at once
    Rm {
        /// The id or the name of an API key
        key: String,
        /// Give an encrypted vault no new keys, though the member has those that there are
        #[arg(long)]
        keep_keys: bool,
    },
    /// Give up your own membership; requires only files:read
    Leave,
    /// Print a code that makes whoever accepts it a member, by `wcdn join`: it is shown this once
    Invite {
        #[command(flatten)]
        share: ShareArgs,
        /// How long the code is good: a time, or a span from now, a month at most [default: 7d]
        #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
        expires: Option<Moment>,
        /// How many keys may accept it
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
        uses: u32,
    },
    /// List invitations that can be accepted
    Invitations,
    /// Take an invitation back
    Uninvite {
        /// Its id, as `invitations` lists it
        id: String,
    },
}

/// As what a vault is shared, and until when.
#[derive(Debug, ClapArgs)]
pub(crate) struct ShareArgs {
    /// What it may do, as far as the scopes of the key go [default: viewer]
    #[arg(long, value_name = "ROLE")]
    pub(crate) role: Option<RoleWord>,
    /// When that ends: a time, a span from now such as 90d, or never [default: never]
    #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
    pub(crate) until: Option<Moment>,
}

/// What a member may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum RoleWord {
    /// See files, and get them
    Viewer,
    /// Upload, change and trash them, too
    Contributor,
    /// Everything
    Owner,
}

impl RoleWord {
    pub(crate) fn wire(self) -> MemberRole {
        match self {
            Self::Viewer => MemberRole::Viewer,
            Self::Contributor => MemberRole::Contributor,
            Self::Owner => MemberRole::Owner,
        }
    }
}
