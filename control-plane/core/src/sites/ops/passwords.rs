//! Validation and hashing of site passwords and of `Basic-Auth` rules.

use wcdn_crypto::password;
use wcdn_proto::pb::admin::v1::SiteProtection;
use wcdn_site::{
    MAX_PASSWORD_BYTES, Rules,
    passwords::hash_all,
    review::{Risk, RiskKind, dropped},
};
use wcdn_store::sites::model::{
    Deploy, Exposure, MAX_DEPLOY_FILES, NewDeploy, Site, SiteChange, SwitchKind,
};

use crate::{ops::review::risk_to_wire, records::Records, refusal::Refusal, sites::SiteHosting};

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
            let hash = move || password::hash(text.as_bytes());
            Some(sites.run_blocking(site.vault.owner_key(), hash).await)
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
    let hashed = sites.run_blocking(site.vault.owner_key(), move || hash_all(&headers, hash)).await;
    hashed.map_err(|reason| {
        Refusal::invalid(
            "headers",
            format!("has an error after its passwords are hashed: {reason}"),
        )
    })
}

/// Returns a warning if the earlier deploys of a site stay public although a new one has `Basic-Auth` rules.
pub(super) fn earlier_deploys_warning(site: &Site, new: &NewDeploy) -> Option<String> {
    (new.has_passwords && site.password_hash.is_empty() && !site.live.is_empty()).then(|| {
        format!(
            "earlier deploys without these Basic-Auth rules stay public at their own URLs; delete \
             them, or run: wcdn sites protect {} --previews-only",
            site.name
        )
    })
}

/// Checks that making `target` live opens nothing that the `Basic-Auth` rules of `site.live` protect, unless the caller accepts it.
///
/// A new deploy gets the check of its review again, if another deploy has gone live since. A rollback is checked only for its
/// files, so that it can return to a time before a protected area existed.
pub(super) async fn check_keeps_rules(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    target: &Deploy,
    kind: SwitchKind,
) -> Result<(), Refusal> {
    // The first such rule permanently enables encryption.
    if !site.vault.settings.server_side_encryption {
        return Ok(());
    }
    let store = &records.store;
    let is_exempt = match kind {
        SwitchKind::Publish => {
            let review = store.in_time(store.deploy_review(target)).await?;
            review.may_drop_passwords || review.live == site.live
        }
        SwitchKind::Rollback { make_public } => {
            make_public || site.protection() == SiteProtection::All
        }
    };
    if is_exempt {
        return Ok(());
    }
    let live = Rules::parse_for_site(b"", &live_rule_files(records, site).await?.1);
    if !live.has_passwords() {
        return Ok(());
    }
    let (_, headers) = store.in_time(store.deploy_rules(target)).await?;
    let limit = u32::try_from(MAX_DEPLOY_FILES).unwrap_or(u32::MAX);
    let list = store.in_time(store.list_deploy_files(target, b"", limit));
    let files = store.in_turn(site.vault.owner_key(), list).await?;
    let find_opened = move || {
        let new = Rules::parse_for_site(b"", &headers);
        let paths = files.iter().map(|file| file.path.as_str());
        match kind {
            SwitchKind::Publish => dropped::password_path(&live, &new, paths),
            SwitchKind::Rollback { .. } => dropped::opened_file(&live, &new, paths),
        }
    };
    let opened = sites.run_blocking(site.vault.owner_key(), find_opened).await;
    let Some(path) = opened else { return Ok(()) };
    let deploy = target.id.clone();
    if kind != SwitchKind::Publish {
        return Err(Refusal::DeployProtected { deploy, exposure: Exposure::Path(path) });
    }
    let message = format!(
        "deploy {} went live with a Basic-Auth rule for {path} after deploy {deploy} was created \
         without it, so deploy again",
        site.live
    );
    let risk = Risk { kind: RiskKind::DroppedPasswords, subject: site.name.clone(), message };
    Err(Refusal::Risks { risks: vec![risk_to_wire(&risk)] })
}

/// Returns the `_redirects` and `_headers` of the live deploy. They are empty if the site has none.
pub(super) async fn live_rule_files(
    records: &Records,
    site: &Site,
) -> Result<(Vec<u8>, Vec<u8>), Refusal> {
    let store = &records.store;
    match store.in_time(store.deploy(site, &site.live)).await? {
        Some(live) => Ok(store.in_time(store.deploy_rules(&live)).await?),
        None => Ok(Default::default()),
    }
}
