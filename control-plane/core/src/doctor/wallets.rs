//! Checks that the publishers' wallets can pay for uploads and renewals.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{
    Store, StoreError,
    alerts::BlockedUploads,
    origins::model::target::{Kind, Target},
};

use super::check::CheckBuilder;
use crate::{
    origins::Monitor,
    renewal::{Cost, FundedUntil, Funds, Holdings, Outlook, RenewalPlanner, Wallet, funding, text},
};

/// Part of the error that is recorded when a publisher returns 500, which is how it reports that it cannot pay.
const PAYMENT_ERROR: &str = "wallet may be empty";

const FUND_STEP: &str = "Send WAL and SUI to the publisher's wallet; see docs/production/mainnet.md#fund-the-publisher.";

/// Reads and checks the balances, and reports the uploads that wait for an operator.
pub(super) async fn check(
    planner: &RenewalPlanner,
    outlook: Option<&Outlook>,
    store: &Store,
    health: &Monitor,
) -> Result<Vec<Check>, StoreError> {
    let wallets = planner.wallets();
    Box::pin(wallets.refresh()).await;
    let blocked = store.in_time(store.blocked_uploads()).await?;
    let subject = CheckBuilder::new("wallet", "");
    let mut checks = Vec::new();
    if let Some(holdings) = wallets.holdings() {
        checks.push(check_funds(&holdings, planner.smallest_purchase(), outlook));
    } else if let Some(error) = find_payment_error(&blocked, outlook) {
        checks.push(subject.fail(format!("files cannot be stored: {error}"), FUND_STEP));
    } else if wallets.list().is_empty() && has_walrus_publisher(health) {
        checks.push(subject.warn(
            "the balance is unknown, so WCDN cannot warn you before the publisher's wallet runs out",
            "Add the addresses of the publishers' wallets to storing.wallets.",
        ));
    }
    checks.extend(wallets.list().iter().filter_map(wallet_warning));
    checks.extend(text::blocked_uploads(&blocked).map(|message| {
        CheckBuilder::new("uploads", "").warn(
            message,
            "Fix the cause; WCDN retries automatically. `wcdn files list` shows each file's error.",
        )
    }));
    Ok(checks)
}

/// Checks the funds that the publishers can spend. They count as empty if they cannot pay for the `smallest` purchase.
fn check_funds(holdings: &Holdings, smallest: Cost, outlook: Option<&Outlook>) -> Check {
    let funds = holdings.total();
    let wal = text::amount(funds.wal.spendable, "WAL");
    let sui = text::amount(funds.sui.spendable, "SUI");
    let mut message = format!("{wal} and {sui} are spendable");
    let mut is_short = false;
    if let Some(outlook) = outlook {
        if let FundedUntil::Date(time_ms) = outlook.funded_until(Some(funds)) {
            message = format!("{message}; renewals are funded until {}", text::date(time_ms));
        }
        for shortfall in funding::shortfalls(holdings, outlook).into_iter().map(|it| it.message) {
            message = format!("{message}; {shortfall}");
            is_short = true;
        }
    }
    let subject = CheckBuilder::new("wallet", "");
    if !funds.covers(smallest) {
        subject.fail(format!("the wallet is empty: {message}"), FUND_STEP)
    } else if is_short {
        subject.warn(message, FUND_STEP)
    } else {
        subject.pass(message)
    }
}

fn wallet_warning(wallet: &Wallet) -> Option<Check> {
    let subject = CheckBuilder::new("wallet", wallet.address);
    match &wallet.funds {
        Ok(Funds { wal, sui }) if wal.unspendable == 0 && sui.unspendable == 0 => None,
        Ok(Funds { wal, sui }) => Some(subject.warn(
            format!(
                "{} and {} are in the address balance, which the publisher cannot spend",
                text::amount(wal.unspendable, "WAL"),
                text::amount(sui.unspendable, "SUI")
            ),
            "Convert them to coins; see docs/production/mainnet.md#convert-an-address-balance.",
        )),
        Err(error) => Some(subject.warn(
            format!("the balance is unknown: {error}"),
            "Check that the control plane can reach the Sui full node in walrus.full_node.",
        )),
    }
}

/// Returns the error of an upload or a renewal that a publisher seems unable to pay for.
fn find_payment_error(blocked: &[BlockedUploads], outlook: Option<&Outlook>) -> Option<String> {
    let groups = outlook.into_iter().flat_map(|outlook| &outlook.census.groups);
    let of_renewals = groups.filter(|group| group.renews()).map(|group| &group.problem);
    let mut errors = blocked.iter().map(|uploads| &uploads.problem).chain(of_renewals);
    errors.find(|error| error.contains(PAYMENT_ERROR)).cloned()
}

/// Checks for a publisher that pays from a wallet. Tusky does not.
fn has_walrus_publisher(health: &Monitor) -> bool {
    let targets = Target::all(&health.pools.now());
    targets.iter().any(|it| it.key.kind == Kind::Publisher && it.origin.dialect.is_empty())
}
