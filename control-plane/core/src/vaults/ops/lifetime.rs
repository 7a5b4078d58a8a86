//! The warning for a vault that does not renew its storage.

use wcdn_config::Storing;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{committee::CommitteeTracker, renewal::text::date, sentence::count};

const DAY_SECONDS: u64 = 86_400;

/// States how long the vault keeps a file, and how to keep files longer.
pub(super) fn expiry_warning(
    vault: &admin::Vault,
    storing: &Storing,
    committees: &CommitteeTracker,
) -> String {
    let epochs = if vault.epochs > 0 { vault.epochs } else { storing.epochs };
    let end_epoch = committees.epoch().map(|current| current.saturating_add(epochs));
    let expires_at_ms = end_epoch.and_then(|epoch| committees.epoch_start_ms(epoch));
    let mut effect = describe_lifetime(epochs, committees.epoch_seconds(), expires_at_ms);
    if vault.files > 0 {
        effect += "; existing files disappear when their current term ends, and expired ones are not recovered";
    }
    if !vault.hosted_site.is_empty() {
        effect += &format!("; site {:?} goes offline when its files expire", vault.hosted_site);
    }
    format!(
        "this vault does not renew storage, so {effect}; to keep its files, run `wcdn vaults update {} --renew`",
        vault.id
    )
}

/// Describes when files disappear. The term is an upper bound, because the epoch of the upload has already begun.
fn describe_lifetime(
    epochs: u32,
    epoch_seconds: Option<u64>,
    expires_at_ms: Option<u64>,
) -> String {
    let mut term = count(epochs.into(), "Walrus epoch");
    if let Some(seconds) = epoch_seconds {
        let days = seconds.saturating_mul(epochs.into()).div_ceil(DAY_SECONDS);
        term = format!("{} ({term})", count(days, "day"));
    }
    let lifetime = format!("each file disappears within {term} of its upload");
    match expires_at_ms {
        Some(time_ms) => format!("{lifetime}, which is about {} for today's files", date(time_ms)),
        None => lifetime,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lifetime_has_days_and_a_date_if_they_are_known() {
        assert_eq!(
            describe_lifetime(26, Some(14 * DAY_SECONDS), Some(1_798_761_600_000)),
            "each file disappears within 364 days (26 Walrus epochs) of its upload, which is about 2027-01-01 \
             for today's files"
        );
        assert_eq!(
            describe_lifetime(1, None, None),
            "each file disappears within 1 Walrus epoch of its upload"
        );
    }
}
