//! The alert metrics that warn of data loss: renewals, their funding, and uploads that cannot be stored.
//!
//! A metric whose source fails or is not known yet gets no reading, which keeps its alerts firing.

use wcdn_store::{Store, StoreError};

use super::{
    metrics::{AlertMetric, GroupBy},
    readings::MetricReadings,
};
use crate::{
    backups::BackupMonitor,
    master_key::MasterKey,
    renewal::{
        BudgetShortfall, EpochStatus, Group, Outlook, RenewalPlanner, Wallets, funding, text,
    },
    uploads::health::UploadMonitor,
};

pub(super) async fn read_losses(
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let losses = store.in_time(store.expiry_losses()).await?;
    let files = losses.iter().map(|loss| loss.files).sum();
    readings.set_count(AlertMetric::RenewingFilesExpired, files, text::losses(&losses));
    Ok(())
}

pub(super) async fn read_blocked_uploads(
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let blocked = store.in_time(store.blocked_uploads()).await?;
    let uploads = blocked.iter().map(|it| it.uploads).sum();
    readings.set_count(AlertMetric::UploadsBlocked, uploads, text::blocked_uploads(&blocked));
    Ok(())
}

pub(super) async fn read_upload_health(
    monitor: UploadMonitor,
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let health = monitor.read_now(store).await?;
    let rejection = health.describe_rejection();
    readings.set_count(AlertMetric::UploadsRejected, u64::from(rejection.is_some()), rejection);
    readings.set_count(AlertMetric::UploadsOverdue, health.overdue, health.describe_overdue());
    Ok(())
}

/// Counts the private files whose plain text renewal keeps on Walrus.
pub(super) async fn read_unencrypted(
    planner: &RenewalPlanner,
    backups: &BackupMonitor,
    master_key: &MasterKey,
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let plain = planner.saved_census().await?.plain_files();
    let risk = match plain.files {
        0 => None,
        _ => backups.find_key_risk(store, master_key.ids().first()).await?,
    };
    let (uploaded, cause) = match risk {
        Some(risk) => (plain.files, format!("their keys would have no backup: {risk}")),
        None => (plain.failed, format!("they could not be encrypted: {}", plain.problem)),
    };
    let cause = match (uploaded, plain.imported) {
        (_, 0) => cause,
        (0, _) => "they were imported".to_owned(),
        (_, imported) => format!("they were imported ({imported}), or because {cause}"),
    };
    let files = uploaded + plain.imported;
    let summary = format!("private files are renewed in plain text ({files}), because {cause}");
    readings.set_count(AlertMetric::FilesRenewingUnencrypted, files, Some(summary));
    Ok(())
}

/// Reads the metrics of the epoch, the wallets and the saved census. `has_chain` is whether a full node is configured.
pub(super) async fn read_outlook(
    planner: &RenewalPlanner,
    has_chain: bool,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    record_unknown_wallets(planner.wallets(), readings);
    let census = planner.saved_census().await?;
    let epoch = planner.epoch_status();
    let is_stale = match epoch {
        EpochStatus::Confirmed(_) | EpochStatus::Estimated(_) => false,
        EpochStatus::Stale { .. } => true,
        EpochStatus::Unknown => has_chain && census.groups.iter().any(Group::renews),
    };
    readings.set_count(AlertMetric::EpochStale, u64::from(is_stale), Some(epoch.describe()));
    let outlook = planner.outlook(census).await?;
    if let Some(outlook) = outlook.filter(|outlook| outlook.census.is_taken()) {
        record_renewals(&outlook, readings);
        record_wallet_shortfalls(&outlook, planner.wallets(), readings);
    }
    Ok(())
}

fn record_unknown_wallets(wallets: &Wallets, readings: &mut MetricReadings) {
    let errors = Vec::from_iter(wallets.list().into_iter().filter_map(|wallet| {
        let error = wallet.funds.err()?;
        Some(format!("the balance of wallet {} is unknown: {error}", wallet.address))
    }));
    readings.set_count(AlertMetric::WalletsUnknown, errors.len() as u64, errors.first().cloned());
}

fn record_renewals(outlook: &Outlook, readings: &mut MetricReadings) {
    let at_risk = outlook.files_at_risk();
    readings.set_count(AlertMetric::RenewalsOverdue, at_risk, Some(text::at_risk(at_risk)));
    let failing = outlook.files_failing();
    let summary = text::failing(failing, &outlook.census);
    readings.set_count(AlertMetric::RenewalsFailing, failing, Some(summary));
    let describe = |shortfall: &BudgetShortfall| {
        let subject = match &shortfall.owner {
            Some(owner) => format!("owner {owner}"),
            None => "deployment".to_owned(),
        };
        (subject, shortfall.missing_frost_per_day(), text::budget_shortfall(shortfall))
    };
    let shortfalls = Vec::from_iter(outlook.plan.budget_shortfalls().iter().map(describe));
    readings.set_shortfalls(AlertMetric::BudgetShortfalls, GroupBy::Budget, shortfalls);
}

fn record_wallet_shortfalls(outlook: &Outlook, wallets: &Wallets, readings: &mut MetricReadings) {
    let shortfalls = match wallets.last_known_holdings() {
        Some(holdings) => funding::shortfalls(&holdings, outlook),
        None if wallets.list().is_empty() => Vec::new(),
        None => return,
    };
    let shortfalls = shortfalls.into_iter().map(|it| (it.coin.to_owned(), it.amount, it.message));
    readings.set_shortfalls(AlertMetric::WalletShortfalls, GroupBy::Coin, shortfalls);
}
