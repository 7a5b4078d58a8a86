//! Applying changed names and vaults to the warm set. Callers hold the log head.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::BoxFuture;

use super::{
    admission::{FileEntry, FileState, Ledger, ServedFile},
    holds,
    model::KeepWarm,
    rows,
    vault::{DEFERRED_OFFSET, WarmVault, effective_setting},
};
use crate::{ROWS, StoreError, Tx, db::statement::Statement, now_ms, sql};

/// The records that edges receive even if their entries have not changed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Resend {
    Nothing,
    /// A name's record has details that its entry lacks, such as headers.
    Names,
    Everything,
}

/// Updates the files, given by vault ID and name, whose events this transaction appends.
pub(crate) fn update_files<'a>(
    tx: &'a mut Tx,
    files: &'a [(String, Vec<u8>)],
) -> BoxFuture<'a, Result<(), StoreError>> {
    Box::pin(async move {
        for files in files.chunks(ROWS) {
            let mut select = Statement::new(tx, "SELECT vault FROM warm_vaults WHERE vault IN ");
            select.list(BTreeSet::from_iter(files.iter().map(|file| file.0.clone())));
            for id in select.build_scalar::<String>().fetch_all(&mut **tx).await? {
                let names: BTreeSet<Vec<u8>> =
                    files.iter().filter(|file| file.0 == id).map(|file| file.1.clone()).collect();
                let vault = WarmVault::load(tx, &id).await?;
                refresh(tx, &vault, &Vec::from_iter(names), Resend::Names).await?;
            }
        }
        Ok(())
    })
}

/// Queues those of these vaults for background work that are warm or should be.
pub(crate) async fn queue_vaults(tx: &mut Tx, ids: &[String]) -> Result<(), StoreError> {
    for ids in ids.chunks(ROWS) {
        queue(tx, Some(ids)).await?;
    }
    Ok(())
}

/// Like [`queue_vaults`], for one batch or for all vaults.
pub(super) async fn queue(tx: &mut Tx, ids: Option<&[String]>) -> Result<(), StoreError> {
    let now = sql(now_ms());
    let mut insert = Statement::new(tx, "INSERT INTO warm_vaults (vault, due_ms) SELECT v.id, ");
    insert.bind(now).push(concat!(" FROM vaults v WHERE ", effective_setting!(), " <> '!'"));
    let mut update = Statement::new(tx, "UPDATE warm_vaults SET due_ms = ");
    update.bind(now).push(" WHERE (due_ms = 0 OR due_ms > ").bind(DEFERRED_OFFSET).push(")");
    if let Some(ids) = ids {
        insert.push(" AND v.id IN ").list(ids);
        update.push(" AND vault IN ").list(ids);
    }
    insert.push(" ON CONFLICT DO NOTHING");
    insert.build().execute(&mut **tx).await?;
    update.build().execute(&mut **tx).await?;
    Ok(())
}

/// Recomputes the entries of distinct names, removals first and otherwise in the given order, and numbers the changes that edges need.
pub(super) async fn refresh(
    tx: &mut Tx,
    vault: &WarmVault,
    names: &[Vec<u8>],
    resend: Resend,
) -> Result<(), StoreError> {
    if names.is_empty() {
        return Ok(());
    }
    let served = rows::load_served(tx, vault, names).await?;
    let mut old_files = rows::load_files(tx, &vault.id, names).await?;
    let mut ids =
        BTreeSet::from_iter(served.values().flat_map(ServedFile::blobs).map(|(id, _)| id.clone()));
    ids.extend(old_files.values().flat_map(FileEntry::blob_ids).map(<[u8]>::to_vec));
    let old_blobs = rows::load_blobs(tx, &vault.id, &ids).await?;
    let mut ledger = Ledger {
        limit: vault.limit,
        admits_fallbacks: vault.admits_fallbacks,
        totals: vault.totals,
        blobs: old_blobs.clone(),
    };
    let mut seq = vault.head_seq;
    let last_copies = match vault.regions {
        KeepWarm::Off => BTreeSet::new(),
        _ => Box::pin(holds::find_last_copies(tx, &vault.owner, &old_files)).await?,
    };
    for id in &last_copies {
        ledger.protect(id);
    }

    // A renamed file needs the allowance that its old name frees.
    let mut names = Vec::from_iter(names);
    names.sort_by_key(|name| served.contains_key(*name));
    let mut files = BTreeMap::new();
    for name in names {
        let old = old_files.remove(name).unwrap_or_default();
        let mut new = ledger.replace(&old, served.get(name));
        let was_listed = old.state == FileState::Admitted && old.seq > 0;
        // Edges find the names of a site in its manifests.
        let is_listed = new.state == FileState::Admitted && !vault.is_site();
        if (was_listed || is_listed) && (new != old || !was_listed || resend != Resend::Nothing) {
            seq += 1;
            new.seq = seq;
        }
        if new != old {
            files.insert(name.clone(), new);
        }
    }
    let mut has_new_holds = false;
    for id in &last_copies {
        if let Some(hold) = ledger.end_protection(id) {
            files.insert(holds::name_of(id), hold);
            has_new_holds = true;
        }
    }

    let mut blobs = Vec::new();
    let mut admitted_blobs = Vec::new();
    for (id, mut new) in ledger.blobs {
        let old = old_blobs.get(&id).copied().unwrap_or_default();
        if new.charged_bytes() != old.charged_bytes() || resend == Resend::Everything {
            seq += 1;
            new.seq = seq;
        }
        if old.files == 0 && new.files > 0 {
            admitted_blobs.push(id.clone());
        }
        if new != old {
            blobs.push((id, new));
        }
    }

    for files in Vec::from_iter(files).chunks(ROWS) {
        rows::save_files(tx, &vault.id, files.to_vec()).await?;
    }
    if has_new_holds {
        // Background steps release them.
        queue(tx, Some(std::slice::from_ref(&vault.id))).await?;
    }
    for blobs in blobs.chunks(ROWS) {
        rows::save_blobs(tx, &vault.id, blobs.to_vec()).await?;
    }
    vault.save_totals(tx, ledger.totals, seq).await?;
    let has_rejected_files = ledger.totals.rejected_bytes > 0;
    if has_rejected_files || vault.is_site() {
        for blobs in admitted_blobs.chunks(ROWS) {
            rows::discount_rejected(tx, &vault.id, blobs).await?;
        }
    }
    let had_rejected_files = vault.totals.rejected_bytes > 0;
    if has_rejected_files
        || had_rejected_files
        || ledger.totals.used_bytes < vault.totals.used_bytes
    {
        vault.queue_rebalance_of_owner(tx).await?;
    }
    Ok(())
}
