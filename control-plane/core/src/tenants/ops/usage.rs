//! The usage summary: spending, limits and the next expiries.

use wcdn_config::Storing;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    analytics::{BucketCounters, BucketSize},
    now_ms,
    tenants::report::ExpiringBlobs,
};
use wcdn_walrus::Encoding;

use crate::{
    analytics::ops::format_month, auth::Caller, committee::CommitteeTracker, ops::parse,
    price::PriceModel, records::Records, refusal::Refusal, renewal::renewal_epochs,
};

/// Maximum number of vaults whose next expiry is listed.
const MAX_EXPIRIES: usize = 20;

pub async fn summary(
    records: &Records,
    committees: &CommitteeTracker,
    storing: &Storing,
    encoding: &Encoding,
    caller: &Caller,
    admin::GetUsageSummaryRequest { owner }: admin::GetUsageSummaryRequest,
) -> Result<admin::GetUsageSummaryResponse, Refusal> {
    parse::search_terms([("owner", &owner)])?;
    let (store, now_ms) = (&records.store, now_ms());
    let (scope, month_ms) =
        (caller.accessible_vaults(store).await?, BucketSize::Month.bucket_start(now_ms));
    let (mut total, mut stored_bytes) = (BucketCounters::default(), 0_u64);
    for ((_, vault_owner), usage) in store.in_time(store.usage(month_ms, now_ms, &scope)).await? {
        if owner.is_empty() || owner == vault_owner {
            total.add(&usage);
            stored_bytes = stored_bytes.saturating_add(usage.stored_bytes);
        }
    }
    let groups = store.in_time(store.expiring_blobs(&scope, &owner)).await?;
    let mut expiries = next_expiries(groups, storing.epochs, *encoding);
    for expiry in &mut expiries {
        expiry.expires_at_ms = committees.epoch_start_ms(expiry.end_epoch).unwrap_or(0);
    }
    // The deployment's budget would reveal what other tenants spend.
    let max_frost = if caller.key.settings.is_bound() { 0 } else { storing.max_frost_per_day };
    Ok(admin::GetUsageSummaryResponse {
        month: format_month(month_ms),
        cost_frost: total.cost_frost,
        estimated_cost_frost: total.estimated_cost_frost,
        traffic_bytes: total.bytes,
        stored_bytes,
        budget: store.in_time(store.deployment_budget(max_frost, now_ms)).await?,
        limits: store.in_time(store.list_limits(&scope, &owner, now_ms)).await?,
        expiries,
    })
}

/// Sums each vault's groups of its earliest end epoch. `groups` must be sorted by end epoch.
fn next_expiries(
    groups: Vec<ExpiringBlobs>,
    default_epochs: u32,
    encoding: Encoding,
) -> Vec<admin::NextExpiry> {
    let mut expiries = Vec::<admin::NextExpiry>::new();
    for ExpiringBlobs { vault, renews, end_epoch, term, blobs, files, bytes } in groups {
        // A blob's price is nearly linear in its size, so the average size is enough.
        let encoded = encoding.encoded_len(bytes / blobs.max(1)).unwrap_or_default();
        let epochs = renewal_epochs(term.longest_with_default(default_epochs));
        let frost = PriceModel::default().estimate(encoded, epochs).saturating_mul(blobs);
        let has_space = expiries.len() < MAX_EXPIRIES;
        match expiries.iter_mut().find(|it| it.vault == vault) {
            Some(first) if first.end_epoch == end_epoch => {
                first.files += files;
                first.estimated_renewal_frost = first.estimated_renewal_frost.saturating_add(frost);
            }
            None if has_space => expiries.push(admin::NextExpiry {
                vault,
                end_epoch,
                expires_at_ms: 0,
                files,
                renews,
                estimated_renewal_frost: frost,
            }),
            _ => {}
        }
    }
    expiries
}
