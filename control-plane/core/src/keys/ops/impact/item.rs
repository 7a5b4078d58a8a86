//! The description of each kind of impact, and the command that revokes it.

use wcdn_proto::{KeyId, pb::admin::v1 as admin};
use wcdn_store::keys::impact::{Impact, ImpactKind as Kind};

pub(super) fn stops_with_key(kind: Kind) -> bool {
    matches!(
        kind,
        Kind::Webhook
            | Kind::Hook
            | Kind::Invitation
            | Kind::Membership
            | Kind::Session
            | Kind::UploadUrls
            | Kind::Follow
            | Kind::SignedUrls
    )
}

pub(super) fn to_wire(impact: &Impact) -> admin::KeyImpactItem {
    let (kind, description) = describe(impact);
    let arguments = revoking_arguments(impact).unwrap_or_default();
    let quoted: Vec<String> = arguments.iter().map(|word| quote(word)).collect();
    admin::KeyImpactItem {
        kind: kind.to_owned(),
        name: impact.name.clone(),
        description,
        command: if quoted.is_empty() {
            String::new()
        } else {
            format!("wcdn {}", quoted.join(" "))
        },
        expires_at_ms: impact.expires_at_ms,
        arguments,
    }
}

fn describe(impact: &Impact) -> (&'static str, String) {
    let Impact { name, vault_name, .. } = impact;
    let target = match domain_target(impact) {
        ["--vault", vault] => format!("vault {vault}"),
        [_, site] => format!("site {site:?}"),
    };
    match impact.kind {
        Kind::Webhook => ("webhook", format!("Webhook {name:?}")),
        Kind::Hook => ("hook", format!("Purge hook {name:?}")),
        Kind::Invitation => ("invitation", format!("Open invitations to vault {name:?}")),
        Kind::Membership => ("membership", format!("Membership of vault {name:?}")),
        Kind::Session => ("session", format!("Session {name}")),
        Kind::UploadUrls => ("upload_urls", format!("Unused upload URLs for vault {name:?}")),
        Kind::Follow => ("follow", format!("Following of a wallet by vault {name:?}")),
        Kind::ChildKey => ("child_key", format!("API key {name:?}, created with this access")),
        Kind::TrustRule => ("trust_rule", format!("CI trust rule {name:?}")),
        Kind::AlertChannel => ("alert_channel", format!("Alert channel {name:?}")),
        Kind::SignedUrls => ("signed_urls", format!("Signed URLs for vault {name:?}")),
        Kind::UnattributedUrls => (
            "signed_urls",
            format!("Signed URLs for vault {name:?} from before every edge was upgraded"),
        ),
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
        Kind::Domain => (
            "domain",
            format!("Domain {name} of {target}; keep it only if you control its DNS records"),
        ),
        Kind::Certificate => ("certificate", format!("Private key of the certificate for {name}")),
        Kind::SitePassword => ("site_password", format!("Password of site {name:?}")),
        Kind::PreviewPassword => {
            ("site_password", format!("Password of the previews of site {name:?}"))
        }
        Kind::RulePasswords => (
            "site_password",
            format!("Basic-Auth passwords of site {name:?}; change them in _headers, and deploy"),
        ),
    }
}

/// Returns the arguments of the `wcdn` command that revokes the access, if there is one.
fn revoking_arguments(impact: &Impact) -> Option<Vec<String>> {
    let Impact { name, id, vault_name, vault_id, .. } = impact;
    let site = domain_target(impact).to_vec();
    let (command, options) = match impact.kind {
        Kind::ChildKey => ("keys delete", vec![]),
        Kind::TrustRule => ("team trust delete", vec![]),
        Kind::AlertChannel => ("alerts channels delete", vec![]),
        Kind::UnattributedUrls | Kind::SigningSecret => ("links rotate", vec![]),
        // Without a grace period, the rotation would also stop that key's webhooks and purge hooks.
        Kind::KeySecret => ("keys rotate", vec!["--grace", "1h"]),
        Kind::WebhookSecret => ("webhooks rotate", vec![]),
        Kind::HookSecret => ("cache hooks delete", vec![]),
        Kind::Member => {
            ("vaults members delete", vec!["--vault", identifier(vault_name, vault_id)])
        }
        Kind::VaultKeys => ("vaults rotate", vec![]),
        Kind::Domain => ("domains delete", site),
        Kind::Certificate => ("domains certificate", [site, vec!["--clear"]].concat()),
        Kind::SitePassword => ("sites protect", vec![]),
        Kind::PreviewPassword => ("sites protect", vec!["--previews-only"]),
        Kind::Webhook
        | Kind::Hook
        | Kind::Invitation
        | Kind::Membership
        | Kind::Session
        | Kind::UploadUrls
        | Kind::Follow
        | Kind::SignedUrls
        | Kind::FileKeys
        | Kind::RulePasswords => return None,
    };
    let target = match impact.kind {
        Kind::SitePassword | Kind::PreviewPassword => name.as_str(),
        _ => identifier(name, id),
    };
    let rest = match target.starts_with('-') {
        true => [options, vec!["--", target]].concat(),
        false => [vec![target], options].concat(),
    };
    Some(command.split(' ').chain(rest).map(str::to_owned).collect())
}

/// Returns the option that selects the site or vault of a domain.
fn domain_target(impact: &Impact) -> [&str; 2] {
    match impact.vault_name.as_str() {
        "" if impact.vault_id.starts_with("0x") => ["--walrus-site", &impact.vault_id],
        "" => ["--vault", &impact.vault_id],
        site => ["--site", site],
    }
}

/// Returns the name, unless the resource has an ID and the name could be mistaken for shell syntax, an option or another ID.
fn identifier<'a>(name: &'a str, id: &'a str) -> &'a str {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || ".-".contains(c))
        && name.parse::<KeyId>().is_err();
    if is_plain || id.is_empty() { name } else { id }
}

/// Quotes a word for a POSIX shell, if it needs that.
fn quote(word: &str) -> String {
    match word.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_commands_treat_names_as_text() {
        let command = |kind, id: &str, name: &str| {
            to_wire(&Impact::new(kind, id.to_owned(), name.to_owned())).command
        };
        assert_eq!(
            command(Kind::SigningSecret, "vlt_1", "site-blog"),
            "wcdn links rotate site-blog"
        );
        for name in ["$(date)", "a b", "--all", "vlt_2", "0123456789"] {
            assert_eq!(command(Kind::SigningSecret, "vlt_1", name), "wcdn links rotate vlt_1");
        }
        let channel = command(Kind::AlertChannel, "", "-it's");
        assert_eq!(channel, r"wcdn alerts channels delete -- '-it'\''s'");
    }
}
