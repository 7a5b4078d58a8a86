//! Operations that create, list and delete trust rules.
//!
//! A rule is an API key without a secret, so it has a key's permissions, limits, backups and revocation.

use std::collections::BTreeMap;

use wcdn_proto::{Scope, Scopes, pb::admin::v1 as admin};
use wcdn_store::{
    keys::{
        holder::{Holder, Holders, TRUST_RULE_KEY_PREFIX, TrustRule},
        model::{Key, KeyChange, Rotation, Settings},
    },
    log::model::Action,
    revision::RevisionPrecondition,
};

use super::holder_keys::{self, Outcome};
use crate::{
    auth::{AccessControl, Caller},
    keys,
    ops::{page::PageBuilder, parse},
    purge::ops::append,
    records::Records,
    refusal::Refusal,
    sign_in::SignIn,
};

const MAX_NAME_LENGTH: usize = 60;
const MAX_CLAIMS: usize = 20;

/// The start of the issuer URLs of GitHub Actions.
const GITHUB_ISSUER: &str = "https://token.actions.githubusercontent.com";

pub async fn create(
    records: &Records,
    sign_in: &SignIn,
    access: &AccessControl,
    caller: &Caller,
    request: admin::CreateTrustRuleRequest,
) -> Result<admin::CreateTrustRuleResponse, Refusal> {
    let rule = parse_rule(sign_in, &request)?;
    let settings =
        keys::ops::check_new_settings(records, access, caller, request.settings.clone()).await?;
    check_permissions(&rule, &settings, &request)?;
    let name = format!("{TRUST_RULE_KEY_PREFIX}{}", rule.name);
    let holder = Holder::TrustRule(rule);
    let created =
        holder_keys::create(records, access, holder, &name, settings, &caller.author()).await?;
    let Outcome::Created(key) = created else {
        return Err(Refusal::TrustRuleNameTaken { name: request.name });
    };
    Ok(admin::CreateTrustRuleResponse { rule: to_wire(records, access, key).await })
}

pub async fn list(
    records: &Records,
    access: &AccessControl,
    _: &Caller,
    request: admin::ListTrustRulesRequest,
) -> Result<admin::ListTrustRulesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let keys = records.store.in_time(records.store.keys_of_holders(Holders::TrustRules)).await?;
    let valid = keys.into_iter().filter(|key| key.revoked_at_ms == 0);
    let mut by_id: BTreeMap<String, Key> = valid.map(|key| (key.holder.id(), key)).collect();
    let after = page.text_cursor()?;
    by_id.retain(|id, _| *id > after);
    let mut rest = by_id.into_iter();
    while let Some(rows) = page.next_batch_size() {
        let mut batch = Vec::new();
        for (id, key) in rest.by_ref().take(rows as usize) {
            batch.extend(to_wire(records, access, key).await.map(|rule| (id.into_bytes(), rule)));
        }
        page.extend(batch.into_iter());
    }
    let (rules, next_page_token) = page.finish();
    Ok(admin::ListTrustRulesResponse { rules, next_page_token })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteTrustRuleRequest,
) -> Result<admin::DeleteTrustRuleResponse, Refusal> {
    let (key, _) = find(records, &request.rule).await?;
    let reason = "the trust rule was deleted".to_owned();
    let revoke = KeyChange::Revoke { id: key.id, replaces: RevisionPrecondition::Any, reason };
    append(records, Action::Key(revoke), caller, None).await?;
    Ok(admin::DeleteTrustRuleResponse {})
}

/// Finds a rule and its key.
pub(super) async fn find(records: &Records, name: &str) -> Result<(Key, TrustRule), Refusal> {
    let not_found = || Refusal::NoTrustRule { name: name.chars().take(100).collect() };
    if !is_name(name) {
        return Err(not_found());
    }
    let id = Holder::id_of_trust_rule(name);
    let key =
        records.store.in_time(records.store.key_of_holder(&id)).await?.ok_or_else(not_found)?;
    let Holder::TrustRule(rule) = key.holder.clone() else { return Err(not_found()) };
    Ok((key, rule))
}

fn is_name(text: &str) -> bool {
    (1..=MAX_NAME_LENGTH).contains(&text.len())
        && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c))
}

fn parse_rule(
    sign_in: &SignIn,
    request: &admin::CreateTrustRuleRequest,
) -> Result<TrustRule, Refusal> {
    if !is_name(&request.name) {
        let problem = format!("must have 1 to {MAX_NAME_LENGTH} letters, digits, \"-\" and \"_\"");
        return Err(Refusal::invalid("name", problem));
    }
    let required = |field: &str, text: &str| match parse::text(field, text.trim().to_owned())? {
        text if text.is_empty() => Err(Refusal::invalid(field, "is empty")),
        text => Ok(text),
    };
    let issuer = required("issuer", &request.issuer)?;
    if let Some(problem) = sign_in.config.issuer_problem(&issuer) {
        return Err(Refusal::invalid("issuer", format!("is {issuer:?}, which {problem}")));
    }
    if request.claims.len() > MAX_CLAIMS {
        return Err(Refusal::invalid("claims", format!("has more than {MAX_CLAIMS} entries")));
    }
    let mut claims = BTreeMap::new();
    for claim in &request.claims {
        let name = required("claims", &claim.name)?;
        let field = format!("claims.{name}");
        let value = required(&field, &claim.value)?;
        if value.contains('*') {
            return Err(Refusal::invalid(field, "has a \"*\", but values must match exactly"));
        }
        if claims.insert(name, value).is_some() {
            return Err(Refusal::invalid(field, "is listed twice; a claim can have one value"));
        }
    }
    let audience = required("audience", &request.audience)?;
    Ok(TrustRule { name: request.name.clone(), issuer, audience, claims })
}

/// Rejects a rule that would trust more jobs, or grant more, than its creator is likely to intend.
fn check_permissions(
    rule: &TrustRule,
    settings: &Settings,
    request: &admin::CreateTrustRuleRequest,
) -> Result<(), Refusal> {
    let has = |claim: &str| rule.claims.contains_key(claim);
    let is_id = |claim: &str| rule.claims.get(claim).is_some_and(|id| id.parse::<u64>().is_ok());
    let is_github = rule.issuer.starts_with(GITHUB_ISSUER) || has("repository_id");
    // GitLab's `ref` is the same for a branch and for a tag with its name.
    let names_branch = if is_github { has("ref") } else { has("ref_path") || has("sub") };
    let previews: Scopes = [Scope::SitesPreview].into_iter().collect();
    let (field, problem) = if is_github && !(is_id("repository_id") && is_id("repository_owner_id"))
    {
        // Every repository can get a valid token for any audience, and names can be taken over.
        ("claims", "must include the numeric repository_id and repository_owner_id for GitHub")
    } else if !is_github && !has("project_id") && !has("sub") {
        (
            "claims",
            "must include project_id or sub, or the rule would trust all of the issuer's jobs",
        )
    } else if request.any_branch && (names_branch || !has("environment")) {
        ("any_branch", "requires the environment claim, and no claim that names a branch")
    } else if !names_branch && !request.any_branch && previews.lacks(settings.scopes).is_some() {
        // An environment is no substitute, because a job on any branch can name one that is not protected.
        (
            "claims",
            "must include ref (ref_path for GitLab), or allow only sites:preview; for a protected \
             environment, set anyBranch (--any-branch) instead",
        )
    } else if settings.is_bound() == request.all_tenants {
        (
            "all_tenants",
            "must be set exactly if the rule is not restricted to sites, vaults or tenants",
        )
    } else if settings.rotation != Rotation::default() {
        ("rotate_every_days", "does not apply, because a trust rule has no secret")
    } else {
        return Ok(());
    };
    Err(Refusal::invalid(field, problem))
}

async fn to_wire(records: &Records, access: &AccessControl, key: Key) -> Option<admin::TrustRule> {
    let Holder::TrustRule(TrustRule { name, issuer, audience, claims }) = key.holder.clone() else {
        return None;
    };
    let claims = claims.into_iter().map(|(name, value)| admin::TrustedClaim { name, value });
    let key = Some(keys::ops::shown(records, access, key).await);
    Some(admin::TrustRule { name, issuer, audience, claims: claims.collect(), key })
}
