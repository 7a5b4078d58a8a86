//! Invalidation of the routes and manifests that edges have cached.
//!
//! An event for the site's vault ID replaces the routes of all its host names. A route names its manifests by tags,
//! so edges reload a manifest only if its tag was replaced.

use std::collections::BTreeSet;

use wcdn_proto::Name;

use super::{last_modified, routes};
use crate::{ROWS, StoreError, Tx, base32, db::statement::Statement, now_ms, sql};

pub(crate) fn new_tag() -> String {
    base32::encode(&rand::random::<[u8; 10]>())
}

/// Makes edges reload the assets that a site serves from other deploys, once they are notified of the vault.
pub(super) async fn replace_fallback_tag(tx: &mut Tx, vault: &str) -> Result<(), StoreError> {
    let update = sqlx::query("UPDATE sites SET fallback_tag = $1 WHERE vault = $2");
    update.bind(new_tag()).bind(vault).execute(&mut **tx).await?;
    Ok(())
}

/// Makes edges reload every manifest of a site, once they are notified of the vault.
pub(super) async fn replace_content_tag(tx: &mut Tx, vault: &str) -> Result<(), StoreError> {
    let update =
        sqlx::query("UPDATE sites SET content_tag = $1, fallback_tag = $1 WHERE vault = $2");
    update.bind(new_tag()).bind(vault).execute(&mut **tx).await?;
    Ok(())
}

/// Invalidates the manifests of all sites, and gives the sites later dates. Edges reload their routes in a new log epoch.
///
/// After a restore, edges and browsers may have content from the lost database under the restored tags and dates.
pub(crate) async fn for_new_epoch(tx: &mut Tx) -> Result<(), StoreError> {
    let update = sqlx::query(concat!(
        "UPDATE sites SET content_tag = $1, fallback_tag = $1, min_modified_s = CASE WHEN ",
        last_modified::site_date!(),
        " < $2 THEN $2 ELSE ",
        last_modified::site_date!(),
        " + 1 END"
    ));
    update.bind(new_tag()).bind(sql(now_ms() / 1000)).execute(&mut **tx).await?;
    Ok(())
}

/// Invalidates the manifests that contain any of these changed files, given by vault ID and name. Returns the events to publish.
///
/// With `is_modified`, the sites also get a later `Last-Modified` date.
pub(crate) async fn for_changed_files(
    tx: &mut Tx,
    files: &[(String, Vec<u8>)],
    is_modified: bool,
) -> Result<Vec<Name>, StoreError> {
    let mut changed = BTreeSet::new();
    for files in files.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT vault FROM sites WHERE vault IN ");
        select.list(files.iter().map(|(vault, _)| vault.clone()).collect::<BTreeSet<_>>());
        for vault in select.build_scalar::<String>().fetch_all(&mut **tx).await? {
            let mut select = Statement::new(
                tx,
                "SELECT p.id FROM deploy_files d CROSS JOIN deploys p WHERE p.id = d.deploy \
                 AND p.published_at_ms + p.fallback_since_ms > 0 AND p.vault = ",
            );
            select.bind(vault.clone()).push(" AND d.name IN ");
            select.list(files.iter().filter(|it| it.0 == vault).map(|it| it.1.clone()));
            select.push(" LIMIT 1");
            if select.build_scalar::<String>().fetch_optional(&mut **tx).await?.is_some() {
                changed.insert(vault);
            }
        }
    }
    for vault in &changed {
        if is_modified {
            last_modified::advance(tx, vault).await?;
        }
        replace_content_tag(tx, vault).await?;
    }
    routes::events_for_vaults(tx, changed).await
}
