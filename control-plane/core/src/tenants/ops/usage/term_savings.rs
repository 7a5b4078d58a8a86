//! The cost that short terms add. Each renewal pays the write fee, and the rest of the old term a second time.

use std::{cmp::Reverse, collections::BTreeMap};

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{Store, StoreError};

use crate::renewal::{Group, Outlook, Plan, Role, renewal_epochs};

/// The term to suggest, which is a year on mainnet.
const LONG_TERM: u32 = 26;

/// Maximum number of vaults that are examined.
const MAX_VAULTS: usize = 20;

const YEAR_MS: u64 = 365 * 86_400_000;

/// The files of one vault that renew for one term.
struct Candidate<'a> {
    vault_id: &'a str,
    term: u32,
    year_frost: u64,
}

/// Lists the vaults that would save most with a longer term. `default_epochs` is the term of a vault that sets none.
pub(super) async fn list(
    store: &Store,
    outlook: &Outlook,
    default_epochs: u32,
) -> Result<Vec<admin::TermSaving>, StoreError> {
    let mut savings = Vec::new();
    for candidate in candidates(outlook) {
        let Some(vault) = store.in_time(store.vault(candidate.vault_id)).await? else { continue };
        let epochs = if vault.settings.epochs > 0 { vault.settings.epochs } else { default_epochs };
        // Files with another term have their own, which the vault's setting does not change.
        if renewal_epochs(epochs) == candidate.term {
            savings.push(admin::TermSaving {
                vault: vault.name.to_string(),
                epochs: LONG_TERM,
                year_frost: candidate.year_frost,
            });
        }
    }
    Ok(savings)
}

fn candidates(Outlook { census, plan }: &Outlook) -> Vec<Candidate<'_>> {
    // The yearly costs with the current term and with the long one.
    let mut costs = BTreeMap::<(&str, u32), (u64, u64)>::new();
    for group in
        census.groups.iter().filter(|group| group.key.role == Role::Pays && !group.is_lost())
    {
        let (current, long) = costs.entry((&group.key.vault, group.key.term)).or_default();
        *current = current.saturating_add(year_frost(plan, group, group.key.term));
        *long = long.saturating_add(year_frost(plan, group, LONG_TERM));
    }
    let mut candidates = Vec::new();
    for ((vault_id, term), (current, long)) in costs {
        let year_frost = current.saturating_sub(long);
        if term < LONG_TERM && year_frost > current / 10 {
            candidates.push(Candidate { vault_id, term, year_frost });
        }
    }
    candidates.sort_by_key(|candidate| Reverse(candidate.year_frost));
    candidates.truncate(MAX_VAULTS);
    candidates
}

/// Returns the cost of an average year, if the group is renewed for `term` epochs each time.
fn year_frost(plan: &Plan, group: &Group, term: u32) -> u64 {
    let inputs = &plan.inputs;
    let period = u64::from(plan.renewal_period(group, term));
    let renewal_frost = group.units.saturating_mul(inputs.price.unit_frost(term));
    renewal_frost.saturating_mul(YEAR_MS / inputs.clock.epoch_ms.max(1)) / period
}
