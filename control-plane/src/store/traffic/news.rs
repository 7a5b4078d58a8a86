//! What control planes did themselves: told in the transaction that did it, and added to the figures a moment later.
//!
//! To tell is to add a row, which waits for nobody: uploads, and whoever writes the log, would else wait for the figures, and for
//! each other.

use prost::Message as _;
use wcdn_proto::KeyId;

use super::{
    owners::{self, By, Owned},
    place::Subject,
    rows::Sums,
    tally::Tally,
};
use crate::{
    base32,
    model::{file_change::Certification, key::Use, vault::Vault},
    store::{
        ROWS, Store, StoreError, Tx, jobs::Fence, now_ms, number, row::from_row, sql,
        statement::Statement,
    },
};

/// What is added to the figures in one transaction.
const TAKEN: i64 = 1_000;

const DAMAGED: StoreError = StoreError::Damaged { what: "news of figures" };

/// What somebody did.
struct News {
    subject: Subject,
    name: String,
    owner: String,
    tally: Tally,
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

/// Somebody uploaded a file.
pub(in crate::store) async fn uploaded(
    tx: &mut Tx,
    vault: &Vault,
    bytes: u64,
) -> Result<(), StoreError> {
    let label = vault.name.clone();
    let tally = Tally { uploads: 1, upload_bytes: bytes, label, ..Tally::default() };
    let (name, owner) = (vault.id.to_string(), vault.settings.owner.clone());
    tell(tx, vec![News { subject: Subject::Vault, name, owner, tally }]).await
}

/// Something was stored: those who have files of it pay the same for each. What has no file any more, nobody pays for.
pub(in crate::store) async fn stored(
    tx: &mut Tx,
    certification: &Certification,
) -> Result<(), StoreError> {
    let blobs = certification.blobs.iter().map(|blob| blob.id.as_bytes().to_vec()).collect();
    paid(tx, blobs, certification.cost_frost, certification.estimated_cost_frost).await
}

/// Splits a cost in FROST, of which `estimated` is an estimate, among the files that have these blobs.
pub(in crate::store) async fn paid(
    tx: &mut Tx,
    blobs: Vec<Vec<u8>>,
    cost: u64,
    estimated: u64,
) -> Result<(), StoreError> {
    if cost == 0 {
        return Ok(());
    }
    let whose = owners::whose(tx, By::Blob, &blobs).await?;
    let (mut left, mut files) = ([cost.saturating_sub(estimated), estimated], whose.len() as u64);
    let news = |Owned { vault, vault_name, owner, .. }: &Owned| {
        // So that all parts together are the whole.
        let [reported, estimated] = left.map(|frost| frost / files);
        (left, files) = ([left[0] - reported, left[1] - estimated], files - 1);
        let tally = Tally {
            cost_frost: reported + estimated,
            estimated_cost_frost: estimated,
            label: vault_name.clone(),
            ..Tally::default()
        };
        News { subject: Subject::Vault, name: vault.clone(), owner: owner.clone(), tally }
    };
    tell(tx, whose.values().map(news).collect()).await
}

/// Keys were used for calls.
pub(in crate::store) async fn called(
    tx: &mut Tx,
    uses: &[(&KeyId, &Use)],
) -> Result<(), StoreError> {
    let news = |(key, used): &(&KeyId, &Use)| {
        let tally = Tally { api_calls: used.count, label: used.name.clone(), ..Tally::default() };
        News { subject: Subject::Key, name: key.to_string(), owner: String::new(), tally }
    };
    tell(tx, uses.iter().map(news).collect()).await
}

async fn tell(tx: &mut Tx, news: Vec<News>) -> Result<(), StoreError> {
    let now = sql(now_ms());
    for news in news.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO traffic_news (id, at_ms, subject, name, owner, figures) VALUES ",
        );
        insert.rows(news, |row, News { subject, name, owner, tally }| {
            row.bind(base32::encode(&rand::random::<[u8; 15]>()))
                .bind(now)
                .bind(subject.code())
                .bind(name)
                .bind(owner)
                .bind(tally.encode_to_vec());
        });
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

impl Store {
    /// Adds to the figures what was told, or some of it. Says whether there may be more.
    pub(crate) async fn take_news(&self, fence: Fence) -> Result<bool, StoreError> {
        let any: Option<String> = sqlx::query_scalar("SELECT id FROM traffic_news LIMIT 1")
            .fetch_optional(&self.readers)
            .await?;
        if any.is_none() {
            return Ok(false);
        }
        let _turn = self.traffic.turn.lock().await;
        self.in_time(self.take_some(fence)).await
    }

    async fn take_some(&self, fence: Fence) -> Result<bool, StoreError> {
        let (mut tx, _) = self.write_figures().await?;
        fence.hold(&mut tx).await?;
        let rows: Vec<Row> = sqlx::query_as(
            "DELETE FROM traffic_news WHERE id IN (SELECT id FROM traffic_news LIMIT $1) \
             RETURNING at_ms, subject, name, owner, figures",
        )
        .bind(TAKEN)
        .fetch_all(&mut *tx)
        .await?;
        let mut sums = Sums::default();
        for Row { at_ms, subject, name, owner, figures } in &rows {
            let subject = Subject::of(*subject).ok_or(DAMAGED)?;
            let tally = Tally::decode(&figures[..]).map_err(|_| DAMAGED)?;
            sums.count(subject, (name, owner), number(*at_ms), &tally);
            let all = Tally { label: String::new(), ..tally };
            sums.count(Subject::Region, ("", ""), number(*at_ms), &all);
        }
        sums.add(&mut tx).await?;
        tx.commit().await?;
        Ok(number(TAKEN) == rows.len() as u64)
    }
}
