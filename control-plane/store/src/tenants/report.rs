//! Listings of limits with their use.

use sqlx::{AnyConnection, FromRow as _};
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    model::Limits,
    restriction::{decode_restriction, restriction_of_vault},
    rows::{self, select_limits},
};
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement},
    number,
    publishing::budget,
    vaults::{model::VaultScope, restrict_to_scope},
};

/// Maximum number of subjects in a listing.
const MAX_LISTED: i64 = 10_000;

from_row! {
    struct Labels {
        vault_name: String,
        vault_owner: String,
        vault_restriction: i64,
        vaults: i64,
    }
}

impl Store {
    /// Lists the subjects in `scope` that are suspended or have a limit, the restricted ones first. An empty `owner` matches all.
    pub async fn list_limits(
        &self,
        scope: &VaultScope,
        owner: &str,
        now_ms: u64,
    ) -> Result<Vec<admin::Limits>, StoreError> {
        select(&mut *self.readers.acquire().await?, now_ms, |select| {
            select.push("(l.suspended_at_ms > 0 OR l.operator_cap > 0 OR l.warm_allowance >= 0");
            select.push(" OR l.tenant_cap > 0 OR l.max_frost_per_day > 0)");
            if !owner.is_empty() {
                select.push(" AND COALESCE(v.owner, s.owner, l.owner) = ").bind(owner.to_owned());
            }
            select.push(" AND ((v.id IS NOT NULL");
            restrict_to_scope(select, scope);
            match scope {
                VaultScope::All => select.push(") OR l.vault = '' OR l.site <> '')"),
                VaultScope::Only { owners, .. } if owners.is_empty() => select.push("))"),
                VaultScope::Only { owners, .. } => {
                    select.push(") OR l.owner IN ").list(owners).push(")")
                }
            };
        })
        .await
    }

    /// Returns each cap as `KIND NAME`, with the highest threshold that its traffic has reached, in percent.
    pub async fn cap_thresholds(&self) -> Result<Vec<(String, u64)>, StoreError> {
        let rows: Vec<(String, i64)> = sqlx::query_as(
            "SELECT CASE WHEN l.vault = '' THEN 'owner ' || l.owner WHEN l.site <> '' THEN \
             'site ' || l.site ELSE 'vault ' || v.name END, l.cap_percent \
             FROM tenant_limits l LEFT JOIN vaults v ON v.id = l.vault \
             WHERE l.vault = '' OR v.id IS NOT NULL",
        )
        .fetch_all(&self.readers)
        .await?;
        Ok(rows.into_iter().map(|(name, percent)| (name, number(percent))).collect())
    }

    /// Returns the state of the deployment's budget, which is `max_frost_per_day`.
    pub async fn deployment_budget(
        &self,
        max_frost_per_day: u64,
        now_ms: u64,
    ) -> Result<Option<admin::Budget>, StoreError> {
        budget::remaining(&mut *self.readers.acquire().await?, None, max_frost_per_day, now_ms)
            .await
    }
}

/// Returns saved limits with their names and use.
pub(super) async fn describe(
    connection: &mut AnyConnection,
    limits: &Limits,
    now_ms: u64,
) -> Result<admin::Limits, StoreError> {
    let found = select(connection, now_ms, |select| {
        select.push("l.vault = ").bind(&limits.vault).push(" AND l.owner = ").bind(&limits.owner);
    });
    found.await?.pop().ok_or(StoreError::Damaged { what: "limits" })
}

/// Describes the limits that match the `WHERE` clause that `filter` writes.
async fn select(
    connection: &mut AnyConnection,
    now_ms: u64,
    filter: impl FnOnce(&mut Statement),
) -> Result<Vec<admin::Limits>, StoreError> {
    let mut select = Statement::new(
        connection,
        select_limits!(concat!(
            ", COALESCE(v.name, l.vault) AS vault_name, COALESCE(v.owner, s.owner, l.owner) AS vault_owner, ",
            restriction_of_vault!(),
            " AS vault_restriction, (SELECT COUNT(*) FROM vaults w WHERE w.id = l.vault \
             OR (w.owner = l.owner AND l.vault = '')) AS vaults FROM tenant_limits l \
             LEFT JOIN vaults v ON v.id = l.vault LEFT JOIN sites s ON s.name = l.site WHERE "
        )),
    );
    filter(&mut select);
    select.push(" ORDER BY l.restriction DESC, vault_owner, vault_name LIMIT ").bind(MAX_LISTED);
    let mut found = Vec::new();
    for row in select.build().fetch_all(&mut *connection).await? {
        found.push((Limits::from_row(&row)?, Labels::from_row(&row)?));
    }
    let all = Vec::from_iter(found.iter().map(|(limits, _)| limits));
    let (traffic, mut described) =
        (rows::monthly_traffic(connection, &all, now_ms).await?, Vec::new());
    for ((limits, labels), traffic_bytes) in found.into_iter().zip(traffic) {
        let budget =
            budget::remaining(connection, Some(&limits.owner), limits.max_frost_per_day, now_ms)
                .await?;
        let restriction = limits.restriction().max(decode_restriction(labels.vault_restriction));
        described.push(admin::Limits {
            kind: limits.kind().to_owned(),
            revision: limits.revision(),
            name: [limits.owner, limits.site]
                .into_iter()
                .find(|name| !name.is_empty())
                .unwrap_or(labels.vault_name),
            owner: labels.vault_owner,
            suspended_at_ms: limits.suspended_at_ms,
            reason: limits.reason,
            operator_cap_bytes: limits.operator_cap,
            tenant_cap_bytes: limits.tenant_cap,
            traffic_bytes,
            budget,
            restriction: restriction.code().to_owned(),
            vaults: number(labels.vaults),
            warm_allowance_bytes: limits.warm_allowance.bytes(),
        });
    }
    Ok(described)
}
