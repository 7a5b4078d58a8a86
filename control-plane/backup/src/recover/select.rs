//! Choosing the backups to recover from. With several lineages, the operator must choose.

use std::sync::Arc;

use age::x25519::Identity;
use anyhow::{Result, bail, ensure};
use object_store::ObjectStore;
use wcdn_config::Config;

use super::report::time;
use crate::{
    catalog,
    repository::{Listing, Repository},
    transfer::Unreadable,
};

/// Returns the `requested` lineage, or else that of the PostgreSQL `database`, or else the only one.
pub(super) async fn lineage(
    objects: &Arc<dyn ObjectStore>,
    requested: Option<&str>,
    database: Option<&str>,
    config: &Config,
    identity: &Identity,
) -> Result<(Repository, Listing)> {
    let wanted = requested.or(database);
    let mut found = Vec::new();
    for repository in Repository::all(objects).await? {
        let listing = repository.list().await?;
        if listing.times_ms().next().is_none() {
            continue;
        }
        if wanted == Some(repository.lineage.as_str()) {
            return Ok((repository, listing));
        }
        found.push((repository, listing));
    }
    ensure!(
        !found.is_empty(),
        "it has no backups; use the original server's backup.destination, not a folder inside it. The first backup \
         starts within a minute of `recovery-file`"
    );
    let mut message = match (requested, database) {
        (None, None) if found.len() == 1 => return Ok(found.remove(0)),
        (None, None) => {
            "it has backups of several databases; choose one with --lineage:".to_owned()
        }
        (Some(lineage), _) => format!("it has no lineage {lineage:?}; choose one of these:"),
        (None, Some(lineage)) => format!(
            "it has no backups of this PostgreSQL database, whose lineage is {lineage}; create it again, and run pg_restore first. It has these lineages:"
        ),
    };
    for (repository, listing) in &found {
        message.push_str(&describe(repository, listing).await);
        if let Some(&newest) = listing.segments.last()
            && let Ok(Err(Unreadable::WrongKey)) =
                catalog::load(config, newest, repository, identity).await
        {
            message.push_str("; needs another recovery file");
        }
    }
    bail!(message)
}

/// Drops the backups that started after `until_ms`. Times are compared in whole seconds, as they are printed.
pub(super) fn until(mut listing: Listing, until_ms: u64) -> Result<Listing> {
    let is_included = |at_ms: u64| at_ms / 1_000 <= until_ms / 1_000;
    let oldest_ms =
        listing.snapshots.iter().map(|id| id.at_ms).min().or(listing.times_ms().min()).unwrap_or(0);
    ensure!(
        is_included(oldest_ms),
        "--at is {}, but the oldest backup is from {}",
        time(until_ms),
        time(oldest_ms)
    );
    listing.snapshots.retain(|id| is_included(id.at_ms));
    listing.segments.retain(|id| is_included(id.number));
    Ok(listing)
}

async fn describe(repository: &Repository, listing: &Listing) -> String {
    let first = time(listing.times_ms().min().unwrap_or(0));
    let last = time(listing.times_ms().max().unwrap_or(0));
    let contents = match listing.snapshots.last() {
        Some(&id) => match repository.manifest(id).await {
            Ok(manifest) => format!("files in the last snapshot: {}", manifest.files),
            Err(_) => "the last snapshot cannot be read".to_owned(),
        },
        None => "catalog only".to_owned(),
    };
    format!("\n  {}  {first} to {last}  {contents}", repository.lineage)
}
