//! Validation and hashing of site passwords and of `Basic-Auth` rules.

use tokio::task::spawn_blocking;
use wcdn_crypto::password;
use wcdn_proto::pb::admin::v1::SiteProtection;
use wcdn_site::{MAX_PASSWORD_BYTES, Rules, passwords::hash_all};
use wcdn_store::sites::model::{Deploy, Exposure, MAX_DEPLOY_FILES, NewDeploy, Site, SiteChange};

use crate::{records::Records, refusal::Refusal, sites::SiteHosting};

/// Converts the `protection` and `password` fields of an update.
pub(super) async fn parse_change(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    protection: i32,
    password: Option<String>,
) -> Result<SiteChange, Refusal> {
    let protection = match SiteProtection::try_from(protection) {
        Ok(SiteProtection::Unspecified) => None,
        Ok(protection) => Some(protection),
        Err(_) => return Err(Refusal::invalid("protection", "must be none, previews or all")),
    };
    let is_protected = protection.unwrap_or(site.protection()) != SiteProtection::None;
    let invalid = |problem: &str| Err(Refusal::invalid("password", problem.to_owned()));
    match &password {
        None if is_protected && site.password_hash.is_empty() => {
            return invalid("is required to protect a site");
        }
        Some(_) if !is_protected => {
            return invalid("has no effect unless protection is previews or all");
        }
        Some(text)
            if !(1..=MAX_PASSWORD_BYTES).contains(&text.len())
                || text.contains(char::is_control) =>
        {
            return invalid(&format!(
                "must have 1 to {MAX_PASSWORD_BYTES} bytes, without line breaks or control characters"
            ));
        }
        Some(text) if text.starts_with(is_blank) || text.ends_with(is_blank) => {
            return invalid("starts or ends with a space, which viewers would not type; remove it");
        }
        _ => {}
    }
    if is_protected && (protection.is_some() || password.is_some()) {
        records.master_key.check()?;
    }
    let password_hash = match password {
        Some(text) => {
            Some(run_blocking(sites, site, move || password::hash(text.as_bytes())).await)
        }
        None => None,
    };
    Ok(SiteChange { protection, password_hash, ..SiteChange::default() })
}

/// Returns whether a character is a space of any width, including zero.
fn is_blank(character: char) -> bool {
    character.is_whitespace() || matches!(character, '\u{200b}' | '\u{2060}' | '\u{feff}')
}

/// Replaces the passwords in a validated `_headers` file by their hashes.
pub(super) async fn hash_rules(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    headers: Vec<u8>,
) -> Result<Vec<u8>, Refusal> {
    records.master_key.check()?;
    let hash = |text: &str| match password::is_hash(text) {
        true => text.to_owned(),
        false => password::hash(text.as_bytes()),
    };
    run_blocking(sites, site, move || hash_all(&headers, hash)).await.map_err(|reason| {
        Refusal::invalid(
            "headers",
            format!("has an error after its passwords are hashed: {reason}"),
        )
    })
}

/// Returns warnings about content that a deploy's hashed rules leave public.
///
/// Each contains `Basic-Auth`, by which the CLI tells them from the warnings that it finds locally.
pub(super) fn rule_warnings(site: &Site, new: &NewDeploy, drops_passwords: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    if new.has_passwords {
        let files: Vec<_> = new.files.iter().map(|file| file.path.as_str()).collect();
        for path in Rules::parse_for_site(b"", &new.headers).unmatched_password_paths(&files) {
            warnings.push(format!(
                "the Basic-Auth rule for {path:?} matches no file of this deploy; check its spelling and case"
            ));
        }
        if site.password_hash.is_empty() && !site.live.is_empty() {
            warnings.push(format!(
                "earlier deploys without these Basic-Auth rules stay public at their own URLs; delete them, or run: \
                 wcdn sites protect {} --previews-only",
                site.name
            ));
        }
    } else if drops_passwords {
        warnings.push(
            "the live deploy has Basic-Auth rules, but this deploy has none; \
             those passwords do not protect its files"
                .to_owned(),
        );
    }
    warnings
}

/// Checks that switching to `target` opens none of its files that the live deploy's `Basic-Auth` rules cover.
pub(super) async fn check_keeps_rules(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    target: &Deploy,
) -> Result<(), Refusal> {
    if site.protection() == SiteProtection::All {
        return Ok(());
    }
    let Some(live_rules) = live_password_rules(records, site).await? else { return Ok(()) };
    let store = &records.store;
    let (_, headers) = store.in_time(store.deploy_rules(target)).await?;
    let limit = u32::try_from(MAX_DEPLOY_FILES).unwrap_or(u32::MAX);
    let list = store.in_time(store.list_deploy_files(target, b"", limit));
    let files = store.in_turn(site.vault.owner_key(), list).await?;
    let find_opened = move || {
        let target_rules = Rules::parse_for_site(b"", &headers);
        files.into_iter().map(|file| file.path).find(|path| {
            live_rules.credentials(path.as_str()).is_some()
                && target_rules.credentials(path.as_str()).is_none()
        })
    };
    let Some(path) = run_blocking(sites, site, find_opened).await else { return Ok(()) };
    Err(Refusal::DeployProtected { deploy: target.id.clone(), exposure: Exposure::Path(path) })
}

/// Returns the header rules of the live deploy, if they include a `Basic-Auth` rule.
pub(super) async fn live_password_rules(
    records: &Records,
    site: &Site,
) -> Result<Option<Rules>, Refusal> {
    // The first such rule permanently enables encryption.
    if !site.vault.settings.server_side_encryption {
        return Ok(None);
    }
    let store = &records.store;
    let Some(live) = store.in_time(store.deploy(site, &site.live)).await? else { return Ok(None) };
    let (_, headers) = store.in_time(store.deploy_rules(&live)).await?;
    let rules = Rules::parse_for_site(b"", &headers);
    Ok(rules.has_passwords().then_some(rules))
}

/// Runs `work` on a blocking thread, in the turn of the site's owner, so that one tenant cannot occupy every CPU.
pub(super) async fn run_blocking<T: Send + 'static>(
    sites: &SiteHosting,
    site: &Site,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    let permit = sites.hashing.acquire(site.vault.owner_key()).await;
    let task = spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    task.await.expect("hashing and matching rules do not panic")
}
