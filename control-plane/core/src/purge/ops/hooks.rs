//! Hooks: made, listed, ended, and what comes through them.

use std::net::IpAddr;

use http::HeaderMap;
use serde::Deserialize;
use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_store::{
    audit::{author::Author, model::AuditAction},
    base32,
    keys::model::Key,
    now_ms,
    purge::hooks::{
        HookRefused,
        model::{Bounds, Hook, Token},
    },
};

use super::{note_refused, urls::UrlContext};
use crate::{
    auth::{AccessControl, Caller, Operation, check_rate_limit, request_id},
    limits::Attempt,
    ops::parse,
    purge::ops,
    records::Records,
    refusal::Refusal,
};

/// What a call through a hook asks for.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct HookRequest {
    #[serde(default)]
    ids: Vec<String>,
    #[serde(default)]
    all: bool,
    #[serde(default)]
    force: bool,
    vault: Option<String>,
    owner: Option<String>,
    tag: Option<String>,
    prefix: Option<String>,
    pattern: Option<String>,
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    all_vaults: bool,
    #[serde(default)]
    all_files: bool,
}

pub async fn create(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::CreateHookRequest,
) -> Result<admin::CreateHookResponse, Refusal> {
    let name = parse::name(request.name)?;
    let needed = if request.all { Scope::CachePurgeAll } else { Scope::CachePurge };
    let allowed = caller.needs(needed);
    allowed.inspect_err(|refusal| {
        note_refused(
            records,
            const { Operation::CreateHook.audit_action() },
            caller.author(),
            refusal,
        )
    })?;
    let id = base32::encode(&rand::random::<[u8; 6]>());
    let hook = Hook {
        id: id.parse().expect("ten digits are an id"),
        name,
        all: request.all,
        force: request.force,
        created_at_ms: now_ms(),
        created_by: caller.key.name.clone(),
        used_at_ms: 0,
        bounds: Bounds::of(&caller.key.settings),
    };
    let token = Token::generate();
    let (hash, by) = (access.keyring.hook(&token), caller.author());
    match records.store.add_hook(&hook, hash, &by).await? {
        Ok(()) => {}
        Err(HookRefused::NameTaken) => return Err(Refusal::HookNameTaken { name: hook.name }),
        Err(HookRefused::Full { most }) => {
            return Err(Refusal::LimitReached { what: "hooks", most });
        }
    }
    let secret = access.hook_root.secret(&hook.id).expose();
    let path = format!("/hooks/{}", token.expose());
    Ok(admin::CreateHookResponse { hook: Some(to_wire(hook)), path, secret })
}

pub async fn list(
    records: &Records,
    _: &Caller,
    _: admin::ListHooksRequest,
) -> Result<admin::ListHooksResponse, Refusal> {
    let hooks = records.store.in_time(records.store.hooks()).await?;
    Ok(admin::ListHooksResponse { hooks: hooks.into_iter().map(to_wire).collect() })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteHookRequest,
) -> Result<admin::DeleteHookResponse, Refusal> {
    let by = caller.author();
    match records.store.remove_hook(&request.id, &by).await? {
        true => Ok(admin::DeleteHookResponse {}),
        false => Err(Refusal::NoHook),
    }
}

/// A call through a hook, before its body is read.
#[derive(Debug)]
pub struct HookCall<'a> {
    records: &'a Records,
    access: &'a AccessControl,
    hook: Hook,
    /// As which it asks.
    key: Key,
    headers: &'a HeaderMap,
    address: Option<IpAddr>,
    author: Author,
}

/// Whoever calls knows a hook, and may call it from there and now. Nothing of the body is needed to say so.
///
/// # Errors
/// Why not, as the caller is told: nothing of a hook whose token they do not know.
#[wcdn_boxed::boxed]
pub async fn recognise<'a>(
    records: &'a Records,
    access: &'a AccessControl,
    token: &str,
    headers: &'a HeaderMap,
    address: Option<IpAddr>,
) -> Result<HookCall<'a>, Refusal> {
    let mut author = Author {
        address: address.map(|address| address.to_string()).unwrap_or_default(),
        request_id: request_id(headers),
        ..Author::default()
    };
    match find(records, access, token, address, &mut author).await {
        Ok((hook, key)) => Ok(HookCall { records, access, hook, key, headers, address, author }),
        Err(refusal) => {
            note_refused(records, AuditAction::HOOK_CALL, author, &refusal);
            Err(refusal)
        }
    }
}

async fn find(
    records: &Records,
    access: &AccessControl,
    token: &str,
    address: Option<IpAddr>,
    author: &mut Author,
) -> Result<(Hook, Key), Refusal> {
    let hash = Token::parse(token).map(|token| access.keyring.hook(&token));
    let is_familiar = hash.is_some_and(|hash| access.keyring.is_familiar(&hash));
    // Whoever guesses does not lock out those behind the same address who know.
    let attempt = if is_familiar { None } else { Some(attempt(access, address)?) };
    let hash = hash.ok_or(Refusal::NoHook)?;
    let found = records.store.in_time(records.store.hook(hash)).await;
    if let (Ok(Some(_)) | Err(_), Some(attempt)) = (&found, attempt) {
        attempt.refund();
    }
    let Some(hook) = found? else {
        access.keyring.forget(&hash);
        return Err(Refusal::NoHook);
    };
    access.keyring.recognise([hash]);
    let key = hook.key();
    (author.key_id, author.name) = (key.id.to_string(), key.name);
    let (hook, key) = as_its_maker(records, hook).await?;
    if !key.settings.admits(address) {
        return Err(Refusal::AddressRefused { key: author.name.clone(), address });
    }
    Ok((hook, key))
}

/// A hook as far as the key that made it is good now, and may do itself what the hook does; and as which it asks.
async fn as_its_maker(records: &Records, mut hook: Hook) -> Result<(Hook, Key), Refusal> {
    let has_ended = |at_ms: u64| at_ms > 0 && at_ms <= now_ms();
    let maker = records.store.in_time(records.store.key(&hook.created_by)).await?;
    let settings = maker.as_ref().map(|key| &key.settings);
    if has_ended(hook.bounds.expires_at_ms)
        || maker.as_ref().is_some_and(|key| key.revoked_at_ms > 0)
        || settings.is_some_and(|settings| has_ended(settings.expires_at_ms))
    {
        return Err(Refusal::HookExpired { hook: hook.name });
    }
    // Of a time when makers were not written down.
    let Some(settings) = settings else {
        let key = hook.key();
        return Ok((hook, key));
    };
    if !settings.scopes.has(Scope::CachePurge) {
        let any_of = vec![Scope::CachePurge];
        return Err(Refusal::ScopeMissing { key: hook.created_by, any_of });
    }
    hook.all &= settings.scopes.has(Scope::CachePurgeAll);
    if !settings.networks.is_empty() {
        hook.bounds.networks.clone_from(&settings.networks);
    }
    let mut key = hook.key();
    key.settings.vaults.clone_from(&settings.vaults);
    key.settings.owners.clone_from(&settings.owners);
    key.settings.member_only = settings.member_only;
    if let Some(maker) = maker.as_ref().filter(|maker| maker.settings.is_bound()) {
        // What is shared with its maker, it purges as its maker may.
        let shared = records.store.in_time(records.store.list_memberships(&maker.id)).await?;
        let may = shared.into_iter().filter(|shared| shared.role >= Operation::Purge.role());
        key.settings.vaults.extend(may.map(|shared| shared.vault.to_string()));
    }
    Ok((hook, key))
}

fn attempt(access: &AccessControl, address: Option<IpAddr>) -> Result<Attempt<'_>, Refusal> {
    access.limiter.attempt(address).map_err(|wait| Refusal::TooManyFailures { wait })
}

#[wcdn_boxed::boxed]
impl HookCall<'_> {
    /// Does what it asks for.
    ///
    /// # Errors
    /// Why it is not done, as the caller is told.
    pub async fn receive(
        self,
        urls: &UrlContext,
        body: &[u8],
    ) -> Result<admin::PurgeResponse, Refusal> {
        let author = self.author.clone();
        let records = self.records;
        let done = self.pass(urls, body).await;
        done.inspect_err(|refusal| note_refused(records, AuditAction::HOOK_CALL, author, refusal))
    }

    async fn pass(self, urls: &UrlContext, body: &[u8]) -> Result<admin::PurgeResponse, Refusal> {
        let Self { records, access, hook, key, headers, address, author } = self;
        let signed = access.hook_root.secret(&hook.id).verify(headers, body, now_ms() / 1_000);
        let id = match signed {
            Ok(id) => id,
            Err(problem) => {
                // Who knows the URL and not the secret spends nothing of the hook's.
                let _paid = attempt(access, address)?;
                return Err(Refusal::HookNotSigned { problem: problem.to_string() });
            }
        };
        let budget = access.limiter.key(&hook.id, hook.bounds.per_minute).await;
        check_rate_limit(budget.as_ref())?;
        parse::entries::check_json(body)?;
        let asked = serde_json::from_slice(body).map_err(|error| {
            Refusal::invalid("body", format!("is not a valid purge request: {error}"))
        });
        let HookRequest {
            ids,
            all,
            force,
            vault,
            owner,
            tag,
            prefix,
            pattern,
            dry_run,
            all_vaults,
            all_files,
        } = asked?;
        if force && !hook.force {
            return Err(Refusal::HookMayNotForce { hook: hook.name });
        }
        let (key, request_id) = (key.into(), author.request_id);
        let caller = Caller { key, address, request_id, budget, deadline: None, grant: None };
        // A hook that is made anew under an old name has calls of its own.
        let idempotency_token = format!("{}.{id}", hook.id);
        let files = ops::selector_from_fields(&ids, all, [vault, owner, tag, prefix, pattern])?;
        let request = admin::PurgeRequest {
            ids,
            all,
            force,
            idempotency_token,
            files,
            dry_run,
            all_vaults,
            all_files,
        };
        let purged = ops::purge(records, urls, &caller, request).await?;
        // It did what it should: that this is noted is not worth an error.
        if let Err(error) = records.store.hook_used(&hook).await {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot record the last use of a purge hook"
            );
        }
        Ok(purged)
    }
}

fn to_wire(hook: Hook) -> admin::Hook {
    admin::Hook {
        id: hook.id.to_string(),
        name: hook.name,
        all: hook.all,
        force: hook.force,
        created_at_ms: hook.created_at_ms,
        created_by: hook.created_by,
        used_at_ms: hook.used_at_ms,
        networks: hook.bounds.networks.iter().map(ToString::to_string).collect(),
        per_minute: hook.bounds.per_minute,
        expires_at_ms: hook.bounds.expires_at_ms,
    }
}
