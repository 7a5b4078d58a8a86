//! The `wcdn` command against a real control plane and real edges.

#[path = "cli/explicit_targets.rs"]
mod explicit_targets;
#[path = "cli/follow.rs"]
mod follow;
#[path = "cli/grammar.rs"]
mod grammar;
#[path = "cli/imports.rs"]
mod imports;
#[path = "cli/login.rs"]
mod login;
#[path = "cli/names_only.rs"]
mod names_only;
#[path = "cli/pagination.rs"]
mod pagination;
#[path = "cli/sites.rs"]
mod sites;
#[path = "cli/storage_limits.rs"]
mod storage_limits;
#[path = "cli/transfers.rs"]
pub(crate) mod transfers;
