//! Operations that suspend, resume and limit a site, a vault or a tenant.

pub mod directory;
pub mod usage;

use wcdn_config::Storing;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    now_ms,
    revision::RevisionPrecondition,
    tenants::model::{LimitChange, LimitRefused, Subject, WarmAllowance},
};

use crate::{
    auth::Caller,
    files::ops::names::notify_edges,
    ops::{owners::Owner, parse},
    purge::ops::urls::UrlContext,
    refusal::Refusal,
    sites, vaults,
};

pub async fn suspend(
    urls: &UrlContext,
    caller: &Caller,
    request: admin::SuspendRequest,
) -> Result<admin::SuspendResponse, Refusal> {
    let reason = parse::text("reason", request.reason)?;
    let Applied { limits, change } = apply(
        urls,
        caller,
        request.subject,
        LimitChange::Suspend { reason },
        RevisionPrecondition::Any,
    )
    .await?;
    Ok(admin::SuspendResponse { limits, change })
}

pub async fn resume(
    urls: &UrlContext,
    caller: &Caller,
    request: admin::ResumeRequest,
) -> Result<admin::ResumeResponse, Refusal> {
    let Applied { limits, change } =
        apply(urls, caller, request.subject, LimitChange::Resume, RevisionPrecondition::Any)
            .await?;
    Ok(admin::ResumeResponse { limits, change })
}

pub async fn set_limits(
    urls: &UrlContext,
    storing: &Storing,
    caller: &Caller,
    request: admin::SetLimitsRequest,
) -> Result<admin::SetLimitsResponse, Refusal> {
    let warm_allowance = parse_warm_allowance(&request)?;
    let admin::SetLimitsRequest {
        subject,
        traffic_cap_bytes: cap,
        max_frost_per_day,
        revisions,
        ..
    } = request;
    let is_owner = subject.as_ref().is_some_and(|subject| !subject.owner.is_empty());
    let (is_tenant, deployment) = (caller.key.settings.is_bound(), storing.max_frost_per_day);
    let change = match (cap, max_frost_per_day) {
        _ if warm_allowance.is_some() && is_tenant => {
            return Err(Refusal::BeyondCaller {
                what: "only an operator can set a warm allowance".to_owned(),
            });
        }
        _ if warm_allowance.is_some() && !is_owner => {
            return Err(Refusal::invalid("warm_allowance_bytes", "can only be set for a tenant"));
        }
        (None, None) if warm_allowance.is_none() => {
            return Err(Refusal::invalid(
                "traffic_cap_bytes",
                "is missing; set a cap, a budget or a warm allowance",
            ));
        }
        (_, Some(_)) if is_tenant => {
            return Err(Refusal::BeyondCaller {
                what: "only an operator can set a storage budget".to_owned(),
            });
        }
        (_, Some(_)) if !is_owner => {
            return Err(Refusal::invalid("max_frost_per_day", "can only be set for a tenant"));
        }
        (_, Some(budget)) if (1..budget).contains(&deployment) => {
            let problem = format!(
                "is {budget}, which exceeds the deployment's budget of {deployment} (storing.max_frost_per_day)"
            );
            return Err(Refusal::invalid("max_frost_per_day", problem));
        }
        (Some(cap), None) if is_tenant => LimitChange::TenantCap(cap),
        _ => LimitChange::ByOperator { cap, max_frost_per_day, warm_allowance },
    };
    let replaces = RevisionPrecondition::from_wire(revisions);
    let Applied { limits, change } = apply(urls, caller, subject, change, replaces).await?;
    Ok(admin::SetLimitsResponse { limits, change })
}

fn parse_warm_allowance(
    request: &admin::SetLimitsRequest,
) -> Result<Option<WarmAllowance>, Refusal> {
    match (request.warm_allowance_bytes, request.default_warm_allowance) {
        (Some(_), true) => Err(Refusal::invalid(
            "warm_allowance_bytes",
            "cannot be combined with default_warm_allowance",
        )),
        // The largest storable allowance is effectively unlimited.
        (Some(bytes), false) => Ok(Some(WarmAllowance::Bytes(bytes.min(i64::MAX as u64)))),
        (None, is_default) => Ok(is_default.then_some(WarmAllowance::Default)),
    }
}

/// The fields that the responses to all changes of limits have.
struct Applied {
    limits: Option<admin::Limits>,
    change: Option<admin::Change>,
}

/// Stores a change and notifies the edges. Every change is idempotent, so a caller can retry after a failed notification.
async fn apply(
    urls: &UrlContext,
    caller: &Caller,
    subject: Option<admin::LimitSubject>,
    change: LimitChange,
    replaces: RevisionPrecondition,
) -> Result<Applied, Refusal> {
    let subject = Box::pin(find_subject(urls, caller, subject.unwrap_or_default())).await?;
    let changed = urls
        .records
        .store
        .change_limits(&subject, &change, &replaces, &caller.author(), now_ms())
        .await?;
    let limits = changed.map_err(|refused| match refused {
        LimitRefused::AboveOperatorCap(bytes) => Refusal::BeyondCaller {
            what: format!(
                "the operator has set a traffic cap of {bytes} bytes, which only an operator can raise"
            ),
        },
        LimitRefused::Changed => Refusal::SettingsChanged { resource: "the limits" },
    })?;
    let change = notify_edges(&urls.records, caller).await?;
    Ok(Applied { limits: Some(limits), change: Some(change) })
}

/// Finds the site, vault or tenant that a request names.
async fn find_subject(
    urls: &UrlContext,
    caller: &Caller,
    subject: admin::LimitSubject,
) -> Result<Subject, Refusal> {
    let (records, store) = (&urls.records, &urls.records.store);
    let (field, text, by_name) = match (&*subject.site, &*subject.vault, &*subject.owner) {
        ("", "", owner) if !owner.is_empty() => {
            let vault = match owner.contains('/') {
                true => urls.vault_of(caller, "owner", owner).await?,
                false => None,
            };
            let owner = vault.map_or(subject.owner, |vault| vault.settings.owner);
            return Ok(Subject::Owner(Owner::resolve(records, caller, owner).await?.name));
        }
        ("", vault, "") if !vault.is_empty() => {
            ("vault", vault, vaults::ops::find(records, caller, vault).await)
        }
        (site, "", "") if !site.is_empty() => {
            ("site", site, sites::ops::find(records, caller, site).await.map(|site| site.vault))
        }
        _ => {
            return Err(Refusal::invalid(
                "site",
                "or vault or owner must be set, and only one of them",
            ));
        }
    };
    let vault = match by_name {
        Err(unknown @ (Refusal::NoSite { .. } | Refusal::NoVault { .. }))
            if !text.contains('\0') =>
        {
            if field == "site"
                && !caller.key.settings.is_bound()
                && let Some(deleted) = store.in_time(store.limited_site(text)).await?
            {
                return Ok(deleted);
            }
            urls.vault_of(caller, field, text).await?.ok_or(unknown)?
        }
        found => found?,
    };
    Ok(Subject::Vault(vault.id.to_string()))
}
