//! The hashed files that a site keeps serving from other deploys, because open pages may still load them.

use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};

use wcdn_proto::pb::edge::v1::DeployHeaders;
use wcdn_site::{
    fingerprint::{Confidence, HashedNames, confidence_by_name},
    immutable::GeneratedRules,
};

use super::{
    content::{from_deploy_content, select_served},
    invalidate,
    model::MAX_DEPLOY_FILES,
};
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::{
        names,
        served::{ServedRow, is_readable_from_spool, is_served_by_id, served_columns},
    },
    number,
    vaults::{self, model::VaultId},
};

/// Whether a list of kept files has those whose URLs were purged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PurgedFiles {
    Omitted,
    /// For a purge, which must succeed again if it is repeated.
    Listed,
}

/// The content of a fallback manifest.
#[derive(Default)]
pub(super) struct KeptFiles {
    /// The files, in the order of their paths.
    pub(super) rows: Vec<ServedRow>,
    /// The number of each path's deploy.
    pub(super) deploy_numbers: BTreeMap<String, u64>,
    /// The rules of the deploys that supply a file.
    pub(super) headers: Vec<DeployHeaders>,
}

impl KeptFiles {
    /// Loads the hashed files of `sources` that the deploy `base` lacks. The first source that has a path supplies it.
    pub(super) async fn load(
        tx: &mut Tx,
        vault: &str,
        base: &str,
        sources: &[String],
        purged: PurgedFiles,
    ) -> Result<Self, StoreError> {
        let mut kept = Self::default();
        let mut rows = BTreeMap::new();
        for source in sources {
            let mut supplied = BTreeSet::new();
            for (path, row) in hashed_files(tx, vault, base, source, purged).await? {
                if rows.len() < MAX_DEPLOY_FILES
                    && let Entry::Vacant(entry) = rows.entry(path.clone())
                {
                    entry.insert(row);
                    supplied.insert(path);
                }
            }
            if !supplied.is_empty() {
                let headers = headers_for(tx, source, &supplied).await?;
                let numbers = supplied.into_iter().map(|path| (path, headers.deploy_number));
                kept.deploy_numbers.extend(numbers);
                kept.headers.push(headers);
            }
        }
        Ok(Self { rows: rows.into_values().collect(), ..kept })
    }
}

impl Store {
    /// Stops serving these paths from a site's other deploys. The caller notifies the edges.
    pub async fn purge_kept_files(
        &self,
        vault: &VaultId,
        paths: &[String],
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            vaults::load_and_lock(&mut tx, vault).await?;
            let vault = vault.as_str();
            let mut purged: Vec<Vec<u8>> = Vec::new();
            for paths in paths.chunks(ROWS) {
                let mut update = Statement::new(
                    &tx,
                    "UPDATE deploy_files SET purged = 1, is_asset = 0 WHERE purged = 0 \
                     AND deploy IN (SELECT p.id FROM sites s CROSS JOIN deploys p \
                     WHERE p.vault = s.vault AND p.id <> s.live AND p.fallback_until_ms > 0 \
                     AND s.vault = ",
                );
                update.bind(vault.to_owned()).push(") AND path IN ");
                update.list(paths.iter().map(|path| path.as_bytes().to_vec()));
                update.push(" RETURNING name");
                purged.extend(update.build_scalar::<Vec<u8>>().fetch_all(&mut *tx).await?);
            }
            if !purged.is_empty() {
                invalidate::replace_fallback_tag(&mut tx, vault).await?;
                names::enqueue_vault(&mut tx, &[vault]).await?;
                // Publishing their names removes the files from the warm set.
                let purged: Vec<&[u8]> = purged.iter().map(Vec::as_slice).collect();
                names::enqueue_files(&mut tx, vault, &purged).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Returns the hashed files of `source` that `base` lacks, with their paths.
///
/// The names decide, and not `is_asset`, which has the rule of the release that stored the deploy.
async fn hashed_files(
    tx: &mut Tx,
    vault: &str,
    base: &str,
    source: &str,
    purged: PurgedFiles,
) -> Result<Vec<(String, ServedRow)>, StoreError> {
    let rows: Vec<ServedRow> = sqlx::query_as(select_served!(
        " AND d.purged <= $4 \
         AND NOT EXISTS (SELECT 1 FROM deploy_files e WHERE e.deploy = $3 AND e.path = d.path)"
    ))
    .bind(source)
    .bind(vault)
    .bind(base)
    .bind(i64::from(purged == PurgedFiles::Listed))
    .fetch_all(&mut **tx)
    .await?;
    let with_path = |row: ServedRow| Some((String::from_utf8(row.key().1).ok()?, row));
    let mut files: Vec<_> = rows.into_iter().filter_map(with_path).collect();
    let mut hashed = HashedNames::default();
    if files.iter().any(|(path, _)| confidence_by_name(path) == Confidence::Possible) {
        let select = sqlx::query_scalar("SELECT path FROM deploy_files WHERE deploy = $1");
        let paths: Vec<Vec<u8>> = select.bind(source).fetch_all(&mut **tx).await?;
        hashed = HashedNames::new(paths.iter().filter_map(|path| str::from_utf8(path).ok()));
    }
    files.retain(|(path, _)| hashed.contains(path));
    Ok(files)
}

/// Returns a deploy's `_headers` file, without the generated rules for other files than `paths`.
async fn headers_for(
    tx: &mut Tx,
    deploy: &str,
    paths: &BTreeSet<String>,
) -> Result<DeployHeaders, StoreError> {
    let select = sqlx::query_as("SELECT number, headers FROM deploys WHERE id = $1");
    let (deploy_number, file): (i64, Vec<u8>) = select.bind(deploy).fetch_one(&mut **tx).await?;
    let (own, mut generated) = GeneratedRules::split(&file);
    generated.reused.clear();
    generated.immutable.retain(|path| paths.contains(path));
    let headers = generated.append_to(own).into();
    Ok(DeployHeaders { deploy_number: number(deploy_number), headers })
}
