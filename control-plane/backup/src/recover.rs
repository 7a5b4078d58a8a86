//! Recovery from a backup destination and a recovery file.
//!
//! Everything is prepared in a scratch database or an open transaction. Only the last steps change anything, and they can be repeated.

mod ciphertext;
mod context;
mod key_check;
mod key_plan;
mod postgres;
mod report;
mod segments;
mod select;
mod sqlite;
pub mod vault;

use anyhow::{Result, bail, ensure};
use wcdn_config::Config;
use wcdn_store::{Location, Store};

use self::{context::Recovery, postgres::ensure_stopped};
pub use self::{context::Request, report::Report};

/// Restores the database and the key files, or only checks that it could. Prints each phase to standard error.
///
/// # Errors
/// Among others, if a key in the recovery file is damaged or missing. The database is then still restored, and the report is
/// printed, because the operator may have no other copy of the file.
#[wcdn_boxed::boxed]
pub async fn run(config: &Config, request: &Request) -> Result<Report> {
    let location = Location::of(&config.store)?;
    let postgres = Box::pin(Store::inspect_postgres(&location)).await?;
    let is_empty = location.is_shared() && postgres.is_none();
    ensure!(
        !is_empty || request.is_dry_run || request.lineage.is_some(),
        "the PostgreSQL database {location} is empty; run pg_restore first"
    );
    let mut recovery = Box::pin(Recovery::begin(config, request, postgres.as_ref())).await?;
    if !location.is_shared() {
        Box::pin(recovery.recover_sqlite()).await?;
    } else if request.is_dry_run {
        Box::pin(recovery.rehearse_postgres(postgres)).await?;
    } else {
        if let Some(store) = postgres {
            ensure_stopped(&store).await?;
            store.close().await;
        }
        Box::pin(recovery.recover_postgres(&location)).await?;
    }
    if !request.is_dry_run && !recovery.lost_keys.is_empty() {
        println!("{}", recovery.report);
        let keys = recovery.lost_keys.iter().map(|key| format!("{} (ID {})", key.name, key.id));
        bail!(
            "the database was recovered, but these keys are damaged or missing in the recovery \
             file: {}; before you start the control plane, get an intact, current copy of the \
             file or put the key files in place, and run this again",
            Vec::from_iter(keys).join(", ")
        );
    }
    Ok(recovery.report)
}
