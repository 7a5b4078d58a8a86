//! Monthly usage per vault and owner, for billing.

use std::collections::BTreeMap;

use sqlx::AnyConnection;

use super::{
    TrafficWatermarks,
    buckets::{BucketKey, BucketSize, TrafficDimension},
    rows::{self, TrafficFilter},
    tally::BucketCounters,
};
use crate::{
    Commit, Store, StoreError,
    db::{row::from_row, statement::Statement},
    jobs::FencingToken,
    number,
    vaults::{model::VaultScope, restrict_to_scope},
};

/// Usage by vault ID and owner.
pub(crate) type UsageByVault = BTreeMap<(String, String), BucketCounters>;

from_row! {
    struct Row {
        id: String,
        name: String,
        owner: String,
        bytes: i64,
    }
}

impl Store {
    /// Returns the usage of the vaults within `scope` in the month that starts at `month_ms`. For the current month,
    /// stored bytes are the live values.
    pub async fn usage(
        &self,
        month_ms: u64,
        now_ms: u64,
        scope: &VaultScope,
    ) -> Result<UsageByVault, StoreError> {
        let mut tx = self.read_at_once().await?;
        let usages = match BucketSize::Month.bucket_start(now_ms) == month_ms {
            true => live_usage(&mut tx, month_ms, scope).await?,
            false => recorded_usage(&mut tx, month_ms, scope).await?,
        };
        tx.rollback().await?;
        Ok(usages)
    }

    /// Records each vault's stored bytes, so that they are still known after the month ends.
    pub async fn snapshot_stored_bytes(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let _guard = self.traffic.write_lock.lock().await;
        self.transaction(None, |mut tx| async {
            TrafficWatermarks::lock(&mut tx).await?;
            fence.hold(&mut tx).await?;
            let at_ms = BucketSize::Month.bucket_start(now_ms);
            let recorded = recorded_usage(&mut tx, at_ms, &VaultScope::All).await?;
            let mut usages = live_usage(&mut tx, at_ms, &VaultScope::All).await?;
            usages.retain(|key, tally| recorded.get(key) != Some(&*tally));
            let bucket_key = |(name, owner)| BucketKey {
                step: BucketSize::Month,
                subject: TrafficDimension::Vault,
                at_ms,
                name,
                owner,
            };
            let (keys, tallies): (Vec<_>, Vec<BucketCounters>) = usages.into_iter().unzip();
            let bucket_keys: Vec<BucketKey> = keys.into_iter().map(bucket_key).collect();
            rows::upsert_rows(&mut tx, &bucket_keys, &tallies).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

pub(crate) async fn recorded_usage(
    connection: &mut AnyConnection,
    month_ms: u64,
    scope: &VaultScope,
) -> Result<UsageByVault, StoreError> {
    let all =
        TrafficFilter::all(TrafficDimension::Vault, BucketSize::Month, month_ms, month_ms + 1);
    let month_rows =
        rows::query_time_range(connection, &TrafficFilter { scope: scope.clone(), ..all }).await?;
    Ok(month_rows.into_iter().map(|row| ((row.name, row.owner), row.counters)).collect())
}

/// Returns a month's usage with each vault's live stored bytes. A vault that was deleted or transferred counts as empty
/// for its former owner.
async fn live_usage(
    connection: &mut AnyConnection,
    month_ms: u64,
    scope: &VaultScope,
) -> Result<UsageByVault, StoreError> {
    let mut usages = recorded_usage(connection, month_ms, scope).await?;
    usages.values_mut().for_each(|tally| tally.stored_bytes = 0);
    let mut select = Statement::new(
        connection,
        "SELECT v.id, v.name, v.owner, v.bytes FROM vaults v WHERE 1 = 1",
    );
    restrict_to_scope(&mut select, scope);
    let vaults: Vec<Row> = select.build_as().fetch_all(connection).await?;
    for Row { id, name, owner, bytes } in vaults {
        let tally = usages.entry((id, owner)).or_default();
        (tally.label, tally.stored_bytes) = (name, number(bytes));
    }
    Ok(usages)
}
