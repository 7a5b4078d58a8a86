//! Control plane activity: queued in the transaction that performs it, and added to the analytics shortly afterwards.
//!
//! Queueing only inserts a row, which never blocks. Otherwise uploads and the log writer would wait for the analytics
//! lock, and for each other.

use prost::Message as _;
use wcdn_proto::KeyId;

use super::{
    TrafficWatermarks, buckets::TrafficDimension, rows::PendingBucketIncrements,
    tally::BucketCounters,
};
use crate::{
    Commit, ROWS, Store, StoreError, Tx, base32,
    db::{row::from_row, statement::Statement},
    files::log_change::Certification,
    jobs::FencingToken,
    keys::model::Use,
    now_ms, number, sql,
    vaults::model::Vault,
};

/// Number of queued rows aggregated per transaction.
const AGGREGATION_BATCH_SIZE: i64 = 1_000;

const CORRUPT_ACTIVITY_ERROR: StoreError = StoreError::Damaged { what: "analytics update" };

/// Activity of one subject that is yet to be added to the analytics.
struct PendingActivity {
    subject: TrafficDimension,
    name: String,
    owner: String,
    tally: BucketCounters,
}

from_row! {
    struct Row {
        at_ms: i64,
        subject: i64,
        name: String,
        owner: String,
        figures: Vec<u8>,
    }
}

/// Records uploads of files, with their total size.
pub(crate) async fn record_uploads(
    tx: &mut Tx,
    vault: &Vault,
    uploads: u64,
    bytes: u64,
) -> Result<(), StoreError> {
    let label = vault.name.clone();
    let tally = BucketCounters { uploads, upload_bytes: bytes, label, ..BucketCounters::default() };
    let (name, owner) = (vault.id.to_string(), vault.settings.owner.clone());
    enqueue_activity(
        tx,
        vec![PendingActivity { subject: TrafficDimension::Vault, name, owner, tally }],
    )
    .await
}

/// Bills a purchase to the vault that ordered it.
pub(crate) async fn record_purchase(
    tx: &mut Tx,
    certification: &Certification,
) -> Result<(), StoreError> {
    let Certification { payer, cost_frost, estimated_cost_frost, .. } = certification;
    record_cost(tx, payer, *cost_frost, *estimated_cost_frost).await
}

/// Bills a cost in FROST, part of which may be an estimate, to a vault, even if it has deleted the files meanwhile.
pub(crate) async fn record_cost(
    tx: &mut Tx,
    vault: &str,
    cost_frost: u64,
    estimated_cost_frost: u64,
) -> Result<(), StoreError> {
    if cost_frost == 0 {
        return Ok(());
    }
    let found: Option<(String, String)> =
        sqlx::query_as("SELECT name, owner FROM vaults WHERE id = $1")
            .bind(vault)
            .fetch_optional(&mut **tx)
            .await?;
    let Some((label, owner)) = found else { return Ok(()) };
    let tally =
        BucketCounters { cost_frost, estimated_cost_frost, label, ..BucketCounters::default() };
    enqueue_activity(
        tx,
        vec![PendingActivity {
            subject: TrafficDimension::Vault,
            name: vault.to_owned(),
            owner,
            tally,
        }],
    )
    .await
}

/// Records the API calls made with each key.
pub(crate) async fn record_api_calls(
    tx: &mut Tx,
    uses: &[(&KeyId, &Use)],
) -> Result<(), StoreError> {
    let to_activity = |(key, used): &(&KeyId, &Use)| {
        let tally = BucketCounters {
            api_calls: used.count,
            label: used.name.clone(),
            ..BucketCounters::default()
        };
        PendingActivity {
            subject: TrafficDimension::Key,
            name: key.to_string(),
            owner: String::new(),
            tally,
        }
    };
    enqueue_activity(tx, uses.iter().map(to_activity).collect()).await
}

async fn enqueue_activity(tx: &mut Tx, activities: Vec<PendingActivity>) -> Result<(), StoreError> {
    let now = sql(now_ms());
    for activities in activities.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO traffic_news (id, at_ms, subject, name, owner, figures) VALUES ",
        );
        insert.rows(activities, |row, PendingActivity { subject, name, owner, tally }| {
            row.bind(base32::encode(&rand::random::<[u8; 15]>()))
                .bind(now)
                .bind(subject.db_code())
                .bind(name)
                .bind(owner)
                .bind(tally.encode_to_vec());
        });
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

impl Store {
    /// Counts traffic that this control plane has served from a vault. It is kept in memory until [`Self::save_served_traffic`].
    pub fn count_served_traffic(&self, vault: &Vault, requests: u64, bytes: u64) {
        let tally = BucketCounters {
            requests,
            bytes,
            label: vault.name.clone(),
            ..BucketCounters::default()
        };
        let key = (vault.id.to_string(), vault.settings.owner.clone());
        self.traffic.served.lock().entry(key).or_default().add(&tally);
    }

    /// Queues the counted traffic for the analytics.
    ///
    /// After a failed insert, the next call saves the same traffic. A failed commit is not repeated, because it may have succeeded.
    pub async fn save_served_traffic(&self) -> Result<(), StoreError> {
        if self.traffic.served.lock().is_empty() {
            return Ok(());
        }
        self.transaction_once(None, |mut tx| async {
            let served = std::mem::take(&mut *self.traffic.served.lock());
            let to_activity = |((name, owner), tally)| PendingActivity {
                subject: TrafficDimension::Vault,
                name,
                owner,
                tally,
            };
            let activity = served.clone().into_iter().map(to_activity).collect();
            if let Err(error) = enqueue_activity(&mut tx, activity).await {
                let mut unsaved = self.traffic.served.lock();
                for (key, tally) in served {
                    unsaved.entry(key).or_default().add(&tally);
                }
                return Err(error);
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Adds one batch of queued activity to the analytics. Returns whether more may remain.
    pub async fn aggregate_activity(&self, fence: FencingToken) -> Result<bool, StoreError> {
        let any: Option<String> = sqlx::query_scalar("SELECT id FROM traffic_news LIMIT 1")
            .fetch_optional(&self.readers)
            .await?;
        if any.is_none() {
            return Ok(false);
        }
        let _guard = self.traffic.write_lock.lock().await;
        self.aggregate_activity_batch(fence).await
    }

    async fn aggregate_activity_batch(&self, fence: FencingToken) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            TrafficWatermarks::lock(&mut tx).await?;
            fence.hold(&mut tx).await?;
            let rows: Vec<Row> = sqlx::query_as(
                "DELETE FROM traffic_news WHERE id IN (SELECT id FROM traffic_news LIMIT $1) \
                 RETURNING at_ms, subject, name, owner, figures",
            )
            .bind(AGGREGATION_BATCH_SIZE)
            .fetch_all(&mut *tx)
            .await?;
            let mut increments = PendingBucketIncrements::default();
            for Row { at_ms, subject, name, owner, figures } in &rows {
                let subject =
                    TrafficDimension::from_db_code(*subject).ok_or(CORRUPT_ACTIVITY_ERROR)?;
                let tally =
                    BucketCounters::decode(&figures[..]).map_err(|_| CORRUPT_ACTIVITY_ERROR)?;
                increments.add_activity(subject, (name, owner), number(*at_ms), &tally);
                // The regions' traffic is what their edges report.
                let all = BucketCounters { label: String::new(), requests: 0, bytes: 0, ..tally };
                increments.add_activity(TrafficDimension::Region, ("", ""), number(*at_ms), &all);
            }
            increments.apply_to_store(&mut tx).await?;
            Ok(Commit(tx, number(AGGREGATION_BATCH_SIZE) == rows.len() as u64))
        })
        .await
    }
}
