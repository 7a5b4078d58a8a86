//! Reading and writing limits, and the traffic that counts against them.

use std::collections::HashMap;

use sqlx::{AnyConnection, FromRow, Row as _, any::AnyRow};

use super::model::{Limits, Subject, WarmAllowance};
use crate::{
    ROWS, Store, StoreError, Tx,
    analytics::{BucketSize, usage::recorded_usage},
    number, sql,
    vaults::model::VaultScope,
};

/// Selects the limits `l`.
macro_rules! select_limits {
    ($rest:expr) => {
        concat!(
            "SELECT l.vault, l.owner, l.site, l.suspended_at_ms, l.reason, l.operator_cap, l.tenant_cap, \
             l.cap_percent, l.inherited_month_ms, l.inherited_bytes, l.max_frost_per_day, l.warm_allowance", $rest
        )
    };
}
pub(super) use select_limits;

impl FromRow<'_, AnyRow> for Limits {
    fn from_row(row: &AnyRow) -> Result<Self, sqlx::Error> {
        let count = |column| row.try_get(column).map(number);
        let warm_allowance: i64 = row.try_get("warm_allowance")?;
        Ok(Self {
            vault: row.try_get("vault")?,
            owner: row.try_get("owner")?,
            site: row.try_get("site")?,
            reason: row.try_get("reason")?,
            suspended_at_ms: count("suspended_at_ms")?,
            operator_cap: count("operator_cap")?,
            tenant_cap: count("tenant_cap")?,
            cap_percent: count("cap_percent")?,
            inherited_month_ms: count("inherited_month_ms")?,
            inherited_bytes: count("inherited_bytes")?,
            max_frost_per_day: count("max_frost_per_day")?,
            warm_allowance: u64::try_from(warm_allowance)
                .map_or(WarmAllowance::Default, WarmAllowance::Bytes),
        })
    }
}

impl Store {
    /// Returns the subject that has the limits of a site name, even if the site was deleted.
    pub async fn limited_site(&self, name: &str) -> Result<Option<Subject>, StoreError> {
        let select =
            sqlx::query_scalar("SELECT vault FROM tenant_limits WHERE site = $1").bind(name);
        Ok(select.fetch_optional(&self.readers).await?.map(Subject::Vault))
    }
}

/// Returns a subject's limits, and locks them until the transaction ends.
pub(super) async fn lock(tx: &mut Tx, subject: &Subject) -> Result<Limits, StoreError> {
    let (vault, owner) = match subject {
        Subject::Vault(id) => (id.as_str(), ""),
        Subject::Owner(name) => ("", name.as_str()),
    };
    sqlx::query(
        "INSERT INTO tenant_limits (vault, owner, site) \
         VALUES ($1, $2, COALESCE((SELECT name FROM sites WHERE vault = $1 AND vault <> ''), '')) \
         ON CONFLICT (vault, owner) DO UPDATE SET site = tenant_limits.site",
    )
    .bind(vault)
    .bind(owner)
    .execute(&mut **tx)
    .await?;
    let select =
        sqlx::query_as(select_limits!(" FROM tenant_limits l WHERE vault = $1 AND owner = $2"));
    Ok(select.bind(vault).bind(owner).fetch_one(&mut **tx).await?)
}

pub(super) async fn save(tx: &mut Tx, limits: &Limits) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE tenant_limits SET suspended_at_ms = $3, reason = $4, operator_cap = $5, \
         tenant_cap = $6, cap_percent = $7, inherited_month_ms = $8, inherited_bytes = $9, \
         max_frost_per_day = $10, restriction = $11, warm_allowance = $12 \
         WHERE vault = $1 AND owner = $2",
    )
    .bind(&limits.vault)
    .bind(&limits.owner)
    .bind(sql(limits.suspended_at_ms))
    .bind(&limits.reason)
    .bind(sql(limits.operator_cap))
    .bind(sql(limits.tenant_cap))
    .bind(sql(limits.cap_percent))
    .bind(sql(limits.inherited_month_ms))
    .bind(sql(limits.inherited_bytes))
    .bind(sql(limits.max_frost_per_day))
    .bind(limits.restriction() as i64)
    .bind(limits.warm_allowance.bytes().map_or(-1, sql))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Returns the bytes that each subject has sent in the month of `now_ms`, in the same order.
pub(super) async fn monthly_traffic(
    connection: &mut AnyConnection,
    all: &[&Limits],
    now_ms: u64,
) -> Result<Vec<u64>, StoreError> {
    let (month_ms, mut traffic) = (BucketSize::Month.bucket_start(now_ms), Vec::new());
    for all in all.chunks(ROWS) {
        let owners =
            all.iter().filter(|it| it.vault.is_empty()).map(|it| it.owner.clone()).collect();
        let vaults = all.iter().filter_map(|it| it.vault.parse().ok()).collect();
        let usage =
            recorded_usage(connection, month_ms, &VaultScope::Only { owners, vaults }).await?;
        let mut sums = HashMap::<(&str, &str), u64>::new();
        for ((vault, owner), counters) in &usage {
            for key in [(vault.as_str(), ""), ("", owner.as_str())] {
                let sum = sums.entry(key).or_default();
                *sum = sum.saturating_add(counters.bytes);
            }
        }
        traffic.extend(all.iter().map(|it| {
            let inherited = if it.inherited_month_ms == month_ms { it.inherited_bytes } else { 0 };
            sums.get(&(it.vault.as_str(), it.owner.as_str()))
                .unwrap_or(&0)
                .saturating_add(inherited)
        }));
    }
    Ok(traffic)
}
