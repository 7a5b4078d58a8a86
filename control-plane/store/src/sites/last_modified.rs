//! The `Last-Modified` date of a site, in Unix seconds. All of its files share it, because a deploy can point any path to an older file.

use wcdn_proto::{NameKey, site::lookup_name};

use crate::{
    StoreError, Tx,
    files::last_modified::{next_dates, release_names},
    now_ms, number, sql,
};

/// SQL for the date of a row of `sites`.
macro_rules! site_date {
    () => {
        "(CASE WHEN min_modified_s > deployed_at_ms / 1000 THEN min_modified_s \
         ELSE deployed_at_ms / 1000 END)"
    };
}
pub(super) use site_date;

/// Gives the site of a vault a later date, and returns it. Call it before `deployed_at_ms` changes.
pub(super) async fn advance(tx: &mut Tx, vault: &str) -> Result<u64, StoreError> {
    let date: Option<i64> = sqlx::query_scalar(concat!(
        "UPDATE sites SET min_modified_s = CASE WHEN ",
        site_date!(),
        " < $1 THEN $1 ELSE ",
        site_date!(),
        " + 1 END WHERE vault = $2 RETURNING min_modified_s"
    ))
    .bind(sql(now_ms() / 1000))
    .bind(vault)
    .fetch_optional(&mut **tx)
    .await?;
    Ok(date.map_or(0, number))
}

/// Records the date of a site that is about to lose a domain.
pub(crate) async fn release_host(tx: &mut Tx, vault: &str, host: &str) -> Result<(), StoreError> {
    let select =
        sqlx::query_scalar(concat!("SELECT ", site_date!(), " FROM sites WHERE vault = $1"));
    let date: Option<i64> = select.bind(vault).fetch_optional(&mut **tx).await?;
    let Some(date) = date else { return Ok(()) };
    release_names(tx, vec![(host_key(host), date)]).await
}

/// Dates a site after everything that its new domain has served.
pub(crate) async fn claim_host(tx: &mut Tx, vault: &str, host: &str) -> Result<(), StoreError> {
    let key = host_key(host);
    let next = next_dates(tx, &[key]).await?.remove(&key).unwrap_or(0);
    sqlx::query("UPDATE sites SET min_modified_s = $1 WHERE vault = $2 AND min_modified_s < $1")
        .bind(next.max(sql(now_ms() / 1000)))
        .bind(vault)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

fn host_key(host: &str) -> NameKey {
    NameKey::of_vault(&lookup_name(host))
}
