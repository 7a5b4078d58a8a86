//! Cases for the publisher's wallets. They compare balances, so the publisher must store nothing else meanwhile.

use wcdn_proto::billing::GAS_PER_BLOB_MIST;
use wcdn_walrus::{ObjectId, SUI_COIN_TYPE};

use super::{
    outcome::{CaseResult, REQUEST_TIMEOUT, Stop, ensure, until, within},
    session::{Funds, Session},
    spending::tolerated,
};
use crate::text::{sui, wal};

/// How far the measured gas may exceed the assumed amount. It includes the gas of any refill.
const GAS_TOLERANCE_FACTOR: u64 = 2;

pub(super) async fn balance(session: &mut Session) -> CaseResult {
    let unused = read_wallet(session, &ObjectId::from_bytes(rand::random())).await?;
    ensure(unused.frost == 0 && unused.mist == 0, || {
        format!("{} and {} for an unused address", wal(unused.frost), sui(unused.mist))
    })?;
    session.opening_funds = Some(read_wallets(session).await?);
    Ok("GetBalance responds".to_owned())
}

pub(super) async fn payment(session: &Session) -> CaseResult {
    let opening = total(opening_funds(session)?).frost;
    let reported = session.spending.frost;
    until(session.read_deadline(), async || {
        let paid = opening.saturating_sub(total(&read_wallets(session).await?).frost);
        let seen = format!("the wallets paid {paid} FROST, and the publisher reported {reported}");
        ensure(tolerated(reported).contains(&paid), || seen.clone())?;
        Ok(seen)
    })
    .await
}

pub(super) async fn gas(session: &Session) -> CaseResult {
    let opening = total(opening_funds(session)?).mist;
    let paid = opening.saturating_sub(total(&read_wallets(session).await?).mist);
    let per_blob = paid / session.spending.paid_purchases;
    let seen = format!("{} per blob; the forecast uses {}", sui(per_blob), sui(GAS_PER_BLOB_MIST));
    ensure((1..=GAS_PER_BLOB_MIST * GAS_TOLERANCE_FACTOR).contains(&per_blob), || seen.clone())?;
    Ok(seen)
}

pub(super) async fn refill(session: &Session) -> CaseResult {
    let &[main, paying] = opening_funds(session)? else {
        let reason = "needs --wallet twice: for the main wallet, then for the one that pays";
        return Err(Stop::Skipped(reason.to_owned()));
    };
    // The publisher script uses one amount both as the threshold and as the size of a refill.
    let amount = session.target.refill_frost;
    if paying.frost.saturating_sub(session.spending.frost) >= amount {
        let reason =
            format!("the paying wallet stayed above {}, so no refill was due", wal(amount));
        return Err(Stop::Skipped(reason));
    }
    ensure(main.frost >= amount, || {
        format!("the main wallet has {}, and a refill needs {}", wal(main.frost), wal(amount))
    })?;
    until(session.read_deadline(), async || {
        let now = read_wallet(session, &session.target.wallets[0]).await?;
        let moved = main.frost.saturating_sub(now.frost);
        let seen = format!("the main wallet sent {}, and a refill is {}", wal(moved), wal(amount));
        ensure(moved > 0 && moved.is_multiple_of(amount), || seen.clone())?;
        Ok(seen)
    })
    .await
}

/// Returns the funds before the first purchase, if the purchases since then allow a comparison.
fn opening_funds(session: &Session) -> CaseResult<&[Funds]> {
    let reason = if session.target.wallets.is_empty() {
        "needs --wallet"
    } else if session.spending.is_uncertain {
        "a purchase failed, so its cost is unknown"
    } else if session.spending.paid_purchases == 0 {
        "nothing was bought"
    } else {
        return session.opening_funds.as_deref().ok_or_else(|| Stop::needs("full-node.balance"));
    };
    Err(Stop::Skipped(reason.to_owned()))
}

async fn read_wallets(session: &Session) -> CaseResult<Vec<Funds>> {
    let mut funds = Vec::new();
    for address in &session.target.wallets {
        funds.push(read_wallet(session, address).await?);
    }
    Ok(funds)
}

async fn read_wallet(session: &Session, address: &ObjectId) -> CaseResult<Funds> {
    let read = |coin_type| within(REQUEST_TIMEOUT, session.full_node.balance(address, coin_type));
    let frost = read(session.target.wal_coin_type).await?.spendable;
    let mist = read(SUI_COIN_TYPE).await?.spendable;
    Ok(Funds { frost, mist })
}

fn total(wallets: &[Funds]) -> Funds {
    wallets.iter().fold(Funds { frost: 0, mist: 0 }, |sum, wallet| Funds {
        frost: sum.frost.saturating_add(wallet.frost),
        mist: sum.mist.saturating_add(wallet.mist),
    })
}
