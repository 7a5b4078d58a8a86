//! The report of what revoking an API key stops and leaves behind, with the commands that revoke the rest.

use std::cmp::Reverse;

use wcdn_proto::{KeyId, pb::admin::v1 as admin};
use wcdn_store::{
    keys::impact::{Impact, ImpactKind as Kind},
    now_ms,
};

use super::{all_made_by, channels_by, named};
use crate::{auth::Caller, records::Records, refusal::Refusal};

const MAX_ITEMS_PER_KIND: usize = 500;

/// Maximum number of descendant keys whose own impact is included. Each costs a dozen queries.
const MAX_DESCENDANTS: usize = 100;

pub async fn get_impact(
    records: &Records,
    _: &Caller,
    request: admin::GetKeyImpactRequest,
) -> Result<admin::GetKeyImpactResponse, Refusal> {
    let store = &records.store;
    let key = named(records, &request.key).await?;
    // The entries for the last minute's signed URLs are still being merged.
    records.audit.write(true).await?;
    let mut found = store.in_time(store.key_impact(&key.id, MAX_ITEMS_PER_KIND + 1)).await?;
    let children = all_made_by(records, &key.name).await?;
    let truncated = children.len() > MAX_DESCENDANTS;
    // The key's holder also had the secrets of its descendants, including those that are now revoked.
    for child in children.iter().take(MAX_DESCENDANTS) {
        let mut items = store.in_time(store.key_impact(&child.id, MAX_ITEMS_PER_KIND + 1)).await?;
        items.retain(|item| !stops_with_key(item.kind) && item.id != key.id.as_str());
        found.extend(items);
    }
    found.extend(children.into_iter().filter(|child| !child.has_ended(now_ms())).map(|child| {
        Impact {
            expires_at_ms: child.settings.expires_at_ms,
            ..Impact::new(Kind::ChildKey, child.id.to_string(), child.name)
        }
    }));
    for name in channels_by(records, &key.name).await? {
        found.push(Impact::new(Kind::AlertChannel, String::new(), name));
    }
    sort_and_deduplicate(&mut found);

    let mut response = admin::GetKeyImpactResponse { truncated, ..Default::default() };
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

fn stops_with_key(kind: Kind) -> bool {
    matches!(kind, Kind::Webhook | Kind::Hook | Kind::Invitation | Kind::Membership)
}

/// Sorts by kind and name, and keeps each resource's item that expires last.
fn sort_and_deduplicate(items: &mut Vec<Impact>) {
    let resource = |it: &Impact| (it.kind, it.name.clone(), it.id.clone(), it.vault_id.clone());
    items.sort_by_cached_key(|it| (resource(it), it.expires_at_ms != 0, Reverse(it.expires_at_ms)));
    items.dedup_by_key(|it| resource(it));
}

fn to_wire(impact: &Impact) -> admin::KeyImpactItem {
    let Impact { name, vault_name, .. } = impact;
    let (kind, description) = match impact.kind {
        Kind::Webhook => ("webhook", format!("Webhook {name:?}")),
        Kind::Hook => ("hook", format!("Purge hook {name:?}")),
        Kind::Invitation => ("invitation", format!("Open invitations to vault {name:?}")),
        Kind::Membership => ("membership", format!("Membership of vault {name:?}")),
        Kind::ChildKey => ("child_key", format!("API key {name:?}, created with this key")),
        Kind::AlertChannel => ("alert_channel", format!("Alert channel {name:?}")),
        Kind::SignedUrls => ("signed_urls", format!("Signed URLs for vault {name:?}")),
        Kind::SigningSecret => ("signing_secret", format!("URL signing secret of vault {name:?}")),
        Kind::KeySecret => ("key_secret", format!("Secret or S3 credentials of API key {name:?}")),
        Kind::WebhookSecret => (
            "webhook_secret",
            format!("Signing secret of webhook {name:?}; also check who receives its events"),
        ),
        Kind::HookSecret => ("hook_secret", format!("URL and secret of purge hook {name:?}")),
        Kind::Member => ("member", format!("Member {name:?}, added to vault {vault_name:?}")),
        Kind::VaultKeys => (
            "vault_keys",
            format!("Keys of encrypted vault {name:?}; rotation protects only new files"),
        ),
        Kind::FileKeys => {
            ("file_keys", format!("Exported file keys of vault {name:?}, which cannot be revoked"))
        }
    };
    admin::KeyImpactItem {
        kind: kind.to_owned(),
        name: name.clone(),
        description,
        command: revoking_command(impact),
        expires_at_ms: impact.expires_at_ms,
    }
}

fn revoking_command(impact: &Impact) -> String {
    let target = shell_argument(&impact.name, &impact.id);
    match impact.kind {
        Kind::ChildKey => format!("wcdn keys delete {target}"),
        Kind::AlertChannel => format!("wcdn alerts channels delete {target}"),
        Kind::SignedUrls | Kind::SigningSecret => format!("wcdn links rotate {target}"),
        // Without a grace period, the rotation would also stop that key's webhooks and purge hooks.
        Kind::KeySecret => format!("wcdn keys rotate {target} --grace 1h"),
        Kind::WebhookSecret => format!("wcdn webhooks rotate {target}"),
        Kind::HookSecret => format!("wcdn cache hooks delete {target}"),
        Kind::Member => {
            let vault = shell_argument(&impact.vault_name, &impact.vault_id);
            format!("wcdn vaults members delete {target} --vault {vault}")
        }
        Kind::VaultKeys => format!("wcdn vaults rotate {target}"),
        Kind::Webhook | Kind::Hook | Kind::Invitation | Kind::Membership | Kind::FileKeys => {
            String::new()
        }
    }
}

/// Returns the name if it cannot be mistaken for shell syntax, an option or another resource's ID. Otherwise returns the ID, or the
/// quoted name of a resource that has none.
fn shell_argument(name: &str, id: &str) -> String {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || ".-".contains(c))
        && name.parse::<KeyId>().is_err();
    match id {
        _ if is_plain => name.to_owned(),
        "" => format!("-- '{}'", name.replace('\'', "'\\''")),
        id => id.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_commands_treat_names_as_text() {
        assert_eq!(shell_argument("site-blog", "vlt_1"), "site-blog");
        for name in ["$(date)", "a b", "--all", "vlt_2", "0123456789"] {
            assert_eq!(shell_argument(name, "vlt_1"), "vlt_1");
        }
        assert_eq!(shell_argument("-it's", ""), r"-- '-it'\''s'");
    }
}
