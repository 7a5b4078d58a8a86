//! The report of what revoking an API key stops and leaves behind, with the commands that revoke the rest.

mod item;
#[cfg(test)]
mod operations;

use std::cmp::Reverse;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    keys::{
        holder::Holder,
        impact::{Impact, ImpactKind as Kind},
        model::Key,
    },
    now_ms,
};

use self::item::{stops_with_key, to_wire};
use super::{all_made_by, channels_by, named};
use crate::{auth::Caller, records::Records, refusal::Refusal};

const MAX_ITEMS_PER_KIND: usize = 500;

/// Maximum number of descendant keys whose own impact is included. Each costs about twenty queries.
const MAX_DESCENDANTS: usize = 100;

pub async fn get_impact(
    records: &Records,
    _: &Caller,
    request: admin::GetKeyImpactRequest,
) -> Result<admin::GetKeyImpactResponse, Refusal> {
    impact_of(records, vec![named(records, &request.key).await?]).await
}

/// Returns the impact of revoking all of these keys, which have the same holder.
pub(crate) async fn impact_of(
    records: &Records,
    keys: Vec<Key>,
) -> Result<admin::GetKeyImpactResponse, Refusal> {
    let store = &records.store;
    // The entries for the last minute's signed URLs are still being merged.
    records.audit.write(true).await?;
    let mut found = Vec::new();
    let mut children = Vec::new();
    for key in &keys {
        found.extend(store.in_time(store.key_impact(&key.id, MAX_ITEMS_PER_KIND + 1)).await?);
        children.extend(all_made_by(records, &key.name).await?);
        for name in channels_by(records, &key.name).await? {
            found.push(Impact::new(Kind::AlertChannel, String::new(), name));
        }
    }
    let truncated = children.len() > MAX_DESCENDANTS;
    // The key's holder also had the secrets of its descendants, including those that are now revoked.
    for child in children.iter().take(MAX_DESCENDANTS) {
        let mut items = store.in_time(store.key_impact(&child.id, MAX_ITEMS_PER_KIND + 1)).await?;
        // The signed URLs of an expired key are valid until the key is revoked.
        let urls =
            items.iter().filter(|it| it.kind == Kind::SignedUrls && child.revoked_at_ms == 0);
        found.extend(urls.map(|urls| child_impact(child, urls.expires_at_ms)));
        let is_revoked_too = |id: &str| keys.iter().any(|key| key.id.as_str() == id);
        items.retain(|item| !stops_with_key(item.kind) && !is_revoked_too(&item.id));
        found.extend(items);
    }
    let valid = children.iter().filter(|child| !child.has_ended(now_ms()));
    found.extend(valid.map(|child| child_impact(child, child.settings.expires_at_ms)));
    sort_and_deduplicate(&mut found);

    let pruned_before_ms = store.in_time(store.audit_pruned_before_ms()).await?;
    let is_older = |at_ms: &u64| keys.iter().any(|key| key.created_at_ms < *at_ms);
    let history_starts_at_ms = pruned_before_ms.filter(is_older).unwrap_or(0);
    let mut response =
        admin::GetKeyImpactResponse { truncated, history_starts_at_ms, ..Default::default() };
    for group in found.chunk_by(|a, b| a.kind == b.kind) {
        response.truncated |= group.len() > MAX_ITEMS_PER_KIND;
        let list = match stops_with_key(group[0].kind) {
            true => &mut response.stops,
            false => &mut response.remains,
        };
        list.extend(group.iter().take(MAX_ITEMS_PER_KIND).map(to_wire));
    }
    Ok(response)
}

/// Returns the item for a descendant key whose access lasts until `expires_at_ms`.
fn child_impact(child: &Key, expires_at_ms: u64) -> Impact {
    let item = match &child.holder {
        Holder::TrustRule(rule) => Impact::new(Kind::TrustRule, String::new(), rule.name.clone()),
        _ => Impact::new(Kind::ChildKey, child.id.to_string(), child.name.clone()),
    };
    Impact { expires_at_ms, ..item }
}

/// Sorts by kind and name, and keeps each resource's item that expires last.
fn sort_and_deduplicate(items: &mut Vec<Impact>) {
    let resource = |it: &Impact| (it.kind, it.name.clone(), it.id.clone(), it.vault_id.clone());
    items.sort_by_cached_key(|it| (resource(it), it.expires_at_ms != 0, Reverse(it.expires_at_ms)));
    items.dedup_by_key(|it| resource(it));
}
