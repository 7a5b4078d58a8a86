//! Monthly usage per vault and owner, for billing.

use std::collections::BTreeMap;

use sqlx::AnyConnection;

use super::{
    place::{Place, Step, Subject},
    rows::{self, Asked},
    tally::Tally,
};
use crate::{
    model::vault::Reach,
    store::{
        Store, StoreError, jobs::Fence, number, row::from_row, statement::Statement, vaults::within,
    },
};

/// Usage by vault ID and owner.
type Usages = BTreeMap<(String, String), Tally>;

from_row! {
    struct Row {
        id: String,
        name: String,
        owner: String,
        bytes: i64,
    }
}

impl Store {
    /// Returns the usage of the vaults within `reach` in the month that starts at `month_ms`. For the current month,
    /// stored bytes are the live values.
    pub(crate) async fn usage(
        &self,
        month_ms: u64,
        now_ms: u64,
        reach: &Reach,
    ) -> Result<Usages, StoreError> {
        let mut tx = self.read_at_once().await?;
        let usages = match Step::Month.begin(now_ms) == month_ms {
            true => present(&mut tx, month_ms, reach).await?,
            false => of_month(&mut tx, month_ms, reach).await?,
        };
        tx.rollback().await?;
        Ok(usages)
    }

    /// Records each vault's stored bytes, so that they are still known after the month ends.
    pub(crate) async fn note_stored(&self, now_ms: u64, fence: Fence) -> Result<(), StoreError> {
        let _turn = self.traffic.turn.lock().await;
        self.in_time(async {
            let (mut tx, _) = self.write_figures().await?;
            fence.hold(&mut tx).await?;
            let at_ms = Step::Month.begin(now_ms);
            let known = of_month(&mut tx, at_ms, &Reach::All).await?;
            let mut usages = present(&mut tx, at_ms, &Reach::All).await?;
            usages.retain(|key, tally| known.get(key) != Some(&*tally));
            let place = |(name, owner)| Place {
                step: Step::Month,
                subject: Subject::Vault,
                at_ms,
                name,
                owner,
            };
            let (keys, tallies): (Vec<_>, Vec<Tally>) = usages.into_iter().unzip();
            let places: Vec<Place> = keys.into_iter().map(place).collect();
            rows::write(&mut tx, &places, &tallies).await?;
            Ok(tx.commit().await?)
        })
        .await
    }
}

async fn of_month(
    on: &mut AnyConnection,
    month_ms: u64,
    reach: &Reach,
) -> Result<Usages, StoreError> {
    let all = Asked::all(Subject::Vault, Step::Month, month_ms, month_ms + 1);
    let lines = rows::range(on, &Asked { reach: reach.clone(), ..all }).await?;
    Ok(lines.into_iter().map(|line| ((line.name, line.owner), line.figures)).collect())
}

/// Returns a month's usage with each vault's live stored bytes. A vault that was deleted or transferred counts as empty
/// for its former owner.
async fn present(
    on: &mut AnyConnection,
    month_ms: u64,
    reach: &Reach,
) -> Result<Usages, StoreError> {
    let mut usages = of_month(on, month_ms, reach).await?;
    usages.values_mut().for_each(|tally| tally.stored_bytes = 0);
    let mut select =
        Statement::new(on, "SELECT v.id, v.name, v.owner, v.bytes FROM vaults v WHERE 1 = 1");
    within(&mut select, reach);
    let vaults: Vec<Row> = select.build_as().fetch_all(on).await?;
    for Row { id, name, owner, bytes } in vaults {
        let tally = usages.entry((id, owner)).or_default();
        (tally.label, tally.stored_bytes) = (name, number(bytes));
    }
    Ok(usages)
}
