//! API keys: made, looked at, changed and ended.

mod impact;
mod rotation;
mod settings;
mod transfer;
mod vaults;

use std::time::Duration;

use wcdn_proto::{Span, pb::admin::v1 as admin};
use wcdn_store::{
    audit::model::AuditAction,
    keys::{
        api_key::ApiKey,
        holder::Holder,
        model::{Key, KeyChange, NewKey, Settings},
    },
    log::model::Action,
    now_ms,
    revision::RevisionPrecondition,
    sign_in::sessions::SessionFilter,
};

pub use self::{impact::get_impact, transfer::transfer_resources};
pub(crate) use self::{impact::impact_of, settings::parse_network};
use crate::{
    auth::{AccessControl, Caller},
    ops::{explicit::WideTarget, owners, page::PageBuilder, parse},
    purge::ops::{append, note_refused},
    records::Records,
    refusal::Refusal,
};

/// How often a change is made anew because another one came between.
const TRIES: usize = 5;

/// The longest that a text may be good beside its successor.
const MAX_GRACE: Duration = Duration::from_secs(90 * 86_400);

/// Longer and nobody wants it rotated.
const MAX_AHEAD: Duration = Duration::from_secs(366 * 86_400);

pub async fn create(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::CreateKeyRequest,
) -> Result<admin::CreateKeyResponse, Refusal> {
    let name = parse::key_name(request.name)?;
    let settings = check_new_settings(records, access, caller, request.settings).await?;
    if !settings.is_bound() {
        WideTarget::UnrestrictedKey.check(request.all_tenants)?;
    }
    let made = ApiKey::generate();
    let id = made.id().parse().expect("a new key has an id");
    let text = access.keyring.hashes(made.expose());
    let new = NewKey { id, name, text, settings, holder: Holder::Secret };
    let known = Key::begun(&new, &caller.key.name, now_ms());
    let change = change(records, caller, KeyChange::Create(new.into())).await?;
    // Otherwise many new keys that are first used at once would exhaust the limit for invalid keys.
    access.keyring.recognise([access.keyring.hashes(made.expose()).hash]);
    let key = Some(as_written(records, access, known).await);
    let text = made.expose().to_owned();
    Ok(admin::CreateKeyResponse { key, text, change: Some(change) })
}

/// Validates the settings of a new key or trust rule.
pub(crate) async fn check_new_settings(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    requested: Option<admin::KeySettings>,
) -> Result<Settings, Refusal> {
    let given = requested.clone().unwrap_or_default();
    let settings = rotation::apply_schedule(settings::parse(requested)?, &given, None)?;
    let settings = vaults::resolve_ids(records, settings, &[]).await?;
    within(records, access, caller, &settings)?;
    check_added_tenants(records, &settings, &[]).await?;
    Ok(settings)
}

/// Checks the tenants in `settings` that are not in `existing`.
async fn check_added_tenants(
    records: &Records,
    settings: &Settings,
    existing: &[String],
) -> Result<(), Refusal> {
    for name in settings.owners.iter().filter(|name| !existing.contains(name)) {
        owners::check_grant(records, name).await?;
    }
    Ok(())
}

pub async fn list(
    records: &Records,
    access: &AccessControl,
    _: &Caller,
    request: admin::ListKeysRequest,
) -> Result<admin::ListKeysResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let ended_ms = if request.ended { 0 } else { now_ms() };
    while let Some(rows) = page.next_batch_size() {
        let keys = records.store.list_keys(&page.text_cursor()?, ended_ms, rows).await?;
        let mut keys: Vec<_> = keys.into_iter().map(|key| with_last_use(access, key)).collect();
        vaults::replace_vault_ids_with_names(records, &mut keys).await;
        page.extend(keys.into_iter().map(|key| (key.id.clone().into_bytes(), key)));
    }
    let (keys, next_page_token) = page.finish();
    Ok(admin::ListKeysResponse { keys, next_page_token })
}

pub async fn get(
    records: &Records,
    access: &AccessControl,
    _: &Caller,
    request: admin::GetKeyRequest,
) -> Result<admin::GetKeyResponse, Refusal> {
    let key = named(records, &request.key).await?;
    Ok(admin::GetKeyResponse { key: Some(shown(records, access, key).await) })
}

pub async fn update(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::UpdateKeyRequest,
) -> Result<admin::UpdateKeyResponse, Refusal> {
    let replaces = match request.revision {
        0 => RevisionPrecondition::Any,
        revision => RevisionPrecondition::exact_revision(revision),
    };
    update_if(records, access, caller, request, replaces).await
}

/// The same, of one of these revisions, whichever the request names.
#[wcdn_boxed::boxed]
pub async fn update_if(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::UpdateKeyRequest,
    replaces: RevisionPrecondition,
) -> Result<admin::UpdateKeyResponse, Refusal> {
    let given = request.settings.clone().unwrap_or_default();
    let asked = settings::parse(request.settings)?;
    for _ in 0..TRIES {
        let key = named(records, &request.key).await?;
        check_has_secret(&key)?;
        // The version before knows nothing of these, and sends back what it has read of the others.
        let member_only = given.member_only.unwrap_or(key.settings.member_only);
        let asked = Settings { member_only, ..asked.clone() };
        let asked = rotation::apply_schedule(asked, &given, Some(&key.settings))?;
        let settings = vaults::resolve_ids(records, asked, &key.settings.vaults).await?;
        within(records, access, caller, &settings)?;
        within(records, access, caller, &key.settings)?;
        if key.settings.is_bound() && !settings.is_bound() {
            WideTarget::UnrestrictedKey.check(request.all_tenants)?;
        }
        check_added_tenants(records, &settings, &key.settings.owners).await?;
        let (id, seen) = (key.id.clone(), seen(&key, &replaces)?);
        let known = Key { settings: settings.clone(), revision: key.revision + 1, ..key };
        match change(records, caller, KeyChange::Update { id, replaces: seen, settings }).await {
            // Whichever is there is to be replaced.
            Err(Refusal::KeyChanged { .. }) => {}
            done => {
                let (change, key) = (Some(done?), Some(as_written(records, access, known).await));
                return Ok(admin::UpdateKeyResponse { key, change });
            }
        }
    }
    Err(Refusal::Full { what: "concurrent updates to this API key" })
}

pub async fn rotate(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::RotateKeyRequest,
) -> Result<admin::RotateKeyResponse, Refusal> {
    rotate_if(records, access, caller, request, RevisionPrecondition::Any).await
}

/// The same, of one of these revisions.
#[wcdn_boxed::boxed]
pub async fn rotate_if(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::RotateKeyRequest,
    replaces: RevisionPrecondition,
) -> Result<admin::RotateKeyResponse, Refusal> {
    let until_ms = end_of_grace(access, &request)?;
    for _ in 0..TRIES {
        let key = named(records, &request.key).await?;
        check_has_secret(&key)?;
        // Its end may move: nobody gives more time than they have, nor takes it.
        within(records, access, caller, &key.settings.clone().rotated(now_ms()))?;
        let seed = caller.grant.and_then(|grant| grant.rotation_seed);
        if seed.is_none() && key.id == caller.key.id {
            rotation::check_is_recoverable(until_ms)?;
        }
        let made = seed.map_or_else(|| ApiKey::renew(&key.id), |it| ApiKey::derive(&key.id, &it));
        let (id, text) = (key.id.clone(), access.keyring.hashes(made.expose()));
        if seed.is_some() && rotation::is_retry(records, &text.hash, until_ms).await? {
            let key = Some(as_it_is(records, access, key).await);
            let text = made.expose().to_owned();
            return Ok(admin::RotateKeyResponse { key, text, change: None });
        }
        let seen = seen(&key, &replaces)?;
        let (rotated_at_ms, revision) = (now_ms(), key.revision + 1);
        let known = Key { rotated_at_ms, previous_until_ms: until_ms, revision, ..key };
        match change(records, caller, KeyChange::Rotate { id, replaces: seen, text, until_ms })
            .await
        {
            // By now it may do more than the caller.
            Err(Refusal::KeyChanged { .. }) => {}
            done => {
                let (change, key) = (Some(done?), Some(as_written(records, access, known).await));
                // The holder of a leaked secret may have exhausted the address's limit for invalid keys.
                access.keyring.recognise([text.hash]);
                let text = made.expose().to_owned();
                return Ok(admin::RotateKeyResponse { key, text, change });
            }
        }
    }
    Err(Refusal::Full { what: "concurrent updates to this API key" })
}

pub async fn revoke(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::RevokeKeyRequest,
) -> Result<admin::RevokeKeyResponse, Refusal> {
    revoke_if(records, access, caller, request, RevisionPrecondition::Any).await
}

/// The same, of one of these revisions.
#[wcdn_boxed::boxed]
pub async fn revoke_if(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::RevokeKeyRequest,
    replaces: RevisionPrecondition,
) -> Result<admin::RevokeKeyResponse, Refusal> {
    let reason = parse::text("reason", request.reason)?;
    let key = named(records, &request.key).await?;
    if key.holder.person_id().is_some() {
        let problem = "is a person, who could sign in again; use `wcdn team offboard PERSON`";
        return Err(Refusal::invalid("key", problem));
    }
    // Whoever may change keys may end any: that gives nobody more.
    let (known, id) = (Key { revoked_at_ms: now_ms(), ..key.clone() }, key.id);
    let change = change(records, caller, KeyChange::Revoke { id, replaces, reason }).await?;
    let known = Key { revision: known.revision + 1, ..known };
    // What was done was done, whether or not this can be told.
    let channels = channels_by(records, &known.name).await.unwrap_or_default();
    let key = Some(as_it_is(records, access, known).await);
    Ok(admin::RevokeKeyResponse { key, change: Some(change), channels })
}

/// Names of good keys that a key made, and that those made, and so on: they do not end with it, nor with one between.
#[wcdn_boxed::boxed]
pub async fn made_by(records: &Records, name: &str) -> Result<Vec<String>, Refusal> {
    let keys = all_made_by(records, name).await?.into_iter();
    Ok(keys.filter(|key| !key.has_ended(now_ms())).map(|key| key.name).collect())
}

/// The same keys, and those that have ended.
async fn all_made_by(records: &Records, name: &str) -> Result<Vec<Key>, Refusal> {
    let (mut keys, mut next) = (Vec::<Key>::new(), 0);
    let mut maker = name.to_owned();
    loop {
        keys.extend(records.store.in_time(records.store.keys_made_by(&maker)).await?);
        let Some(key) = keys.get(next) else { return Ok(keys) };
        maker.clone_from(&key.name);
        next += 1;
    }
}

/// Names of alert channels that lead where a key said, or one that came of it: whoever is there hears of alerts as before.
async fn channels_by(records: &Records, name: &str) -> Result<Vec<String>, Refusal> {
    let keys = all_made_by(records, name).await?;
    let is_its = |maker: &str| maker == name || keys.iter().any(|key| key.name == maker);
    let channels = records.store.in_time(records.store.list_alert_channels()).await?.into_iter();
    Ok(channels.filter(|it| is_its(&it.created_by)).map(|it| it.name).collect())
}

pub async fn caller(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    _: admin::GetCallerRequest,
) -> Result<admin::GetCallerResponse, Refusal> {
    let address = caller.address.map(|address| address.to_string()).unwrap_or_default();
    // What it has uploaded is known to the store alone.
    let key = Some(as_it_is(records, access, Key::clone(&caller.key)).await);
    let mut session = None;
    if let Some(grant) = caller.grant.filter(|_| !caller.key.holder.has_secret()) {
        let store = &records.store;
        session = store.in_time(store.session(SessionFilter::Token(&grant.hash))).await?;
    }
    Ok(admin::GetCallerResponse { key, address, session: session.map(|it| it.wire) })
}

/// Rejects the key of a person or a trust rule. A secret for it would outlive its sessions.
pub(crate) fn check_has_secret(key: &Key) -> Result<(), Refusal> {
    match key.holder.has_secret() {
        true => Ok(()),
        false => Err(Refusal::KeyWithoutSecret { key: key.name.clone() }),
    }
}

async fn change(
    records: &Records,
    caller: &Caller,
    change: KeyChange,
) -> Result<admin::Change, Refusal> {
    append(records, Action::Key(change), caller, None).await
}

async fn named(records: &Records, id_or_name: &str) -> Result<Key, Refusal> {
    let unknown = || Refusal::NoKey { key: id_or_name.chars().take(100).collect() };
    records.store.in_time(records.store.key(id_or_name)).await?.ok_or_else(unknown)
}

/// The revision that was looked at, if it is one that may be replaced.
fn seen(key: &Key, replaces: &RevisionPrecondition) -> Result<RevisionPrecondition, Refusal> {
    let revision = key.revision;
    match replaces.allows_revision(revision) {
        true => Ok(RevisionPrecondition::exact_revision(revision)),
        false => Err(Refusal::KeyChanged { revision }),
    }
}

/// A key after a change, as it is stored; or as it is known to be, where the store fails now: what was done was
/// done, and a text is told once.
async fn as_it_is(records: &Records, access: &AccessControl, known: Key) -> admin::ApiKey {
    let key = named(records, known.id.as_str()).await.unwrap_or(known);
    shown(records, access, key).await
}

/// Returns the revision of a key that this request wrote.
///
/// The store may already have a later one. With that revision, the caller could overwrite a change that it has not read.
async fn as_written(records: &Records, access: &AccessControl, written: Key) -> admin::ApiKey {
    let stored = named(records, written.id.as_str()).await.ok();
    let key = stored.filter(|key| key.revision == written.revision).unwrap_or(written);
    shown(records, access, key).await
}

/// A key as callers see it.
pub(crate) async fn shown(records: &Records, access: &AccessControl, key: Key) -> admin::ApiKey {
    let mut shown = with_last_use(access, key);
    vaults::replace_vault_ids_with_names(records, std::slice::from_mut(&mut shown)).await;
    shown
}

/// With its last use, if that is not written down yet.
fn with_last_use(access: &AccessControl, key: Key) -> admin::ApiKey {
    let last = access.keyring.uses.last(&key.id);
    let mut response = key.to_wire();
    if let Some(last) = last.filter(|last| last.at_ms > response.used_at_ms) {
        response.used_at_ms = last.at_ms;
        response.used_from = last.address.map(|it| it.to_string()).unwrap_or_default();
    }
    response
}

/// Nobody gives more than they have, or takes over a key that may do more.
fn within(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    settings: &Settings,
) -> Result<(), Refusal> {
    let Some(what) = excess_permission(access, caller, settings) else { return Ok(()) };
    let refusal = Refusal::BeyondCaller { what };
    note_refused(records, AuditAction::KEY_CHANGE, caller.author(), &refusal);
    Err(refusal)
}

/// Describes the first way in which `settings` permit more than the caller's own key.
pub(crate) fn excess_permission(
    access: &AccessControl,
    caller: &Caller,
    settings: &Settings,
) -> Option<String> {
    let own = &caller.key.settings;
    let beyond = |what: &str| Some(what.to_owned());
    if let Some(scope) = own.scopes.lacks(settings.scopes) {
        return beyond(&format!("your key lacks the scope {scope}"));
    }
    let adds = |own: &[String], given: &[String]| given.iter().any(|name| !own.contains(name));
    if own.is_bound()
        && (!settings.is_bound()
            || adds(&own.vaults, &settings.vaults)
            || adds(&own.owners, &settings.owners))
    {
        return beyond("the target key covers vaults that your key cannot access");
    }
    let is_within = |network| own.networks.iter().any(|own| own.contains(network));
    let everywhere = settings.networks.is_empty() || !settings.networks.iter().all(is_within);
    if !own.networks.is_empty() && everywhere {
        return beyond("the target key allows networks that your key does not");
    }
    let rate = |settings: &Settings| match (settings.per_minute, access.limiter.key_per_minute()) {
        (0, 0) => u32::MAX,
        (0, all) => all,
        (own, _) => own,
    };
    if own.per_minute > 0 && rate(settings) > rate(own) {
        return beyond("the target key has a higher rate limit than your key");
    }
    if let Some(end_ms) = access.limit_for_new_keys(caller)
        && !(1..=end_ms).contains(&settings.expires_at_ms)
    {
        return beyond(
            "the target key outlives your session; give it an earlier expiry, \
             or use a role that has long_lived_keys",
        );
    }
    // 0 is no bound, or one that the configuration may raise any day.
    for (own, given, what) in [
        (own.expires_at_ms, settings.expires_at_ms, "the target key outlives your key"),
        (own.max_file, settings.max_file, "the target key has a larger file size limit"),
        (own.max_bytes, settings.max_bytes, "the target key has a larger upload quota"),
    ] {
        if own > 0 && (given == 0 || given > own) {
            return beyond(what);
        }
    }
    None
}

/// Until when the text before a rotation is good.
fn end_of_grace(access: &AccessControl, request: &admin::RotateKeyRequest) -> Result<u64, Refusal> {
    let grace = request.grace_ms.map_or(access.key_grace, Duration::from_millis);
    let now_ms = now_ms();
    if grace > MAX_GRACE {
        let [grace, most] = [grace, MAX_GRACE].map(|span| Span::millis(millis(span)));
        let problem = format!("is {grace}; the maximum is {most}");
        return Err(Refusal::invalid("grace_ms", problem));
    }
    let from = if request.at_ms == 0 { now_ms } else { request.at_ms };
    let latest = now_ms.saturating_add(millis(MAX_AHEAD));
    if from < now_ms.saturating_sub(60_000) || from > latest {
        return Err(Refusal::invalid("at_ms", "must be between now and one year from now"));
    }
    Ok(from.saturating_add(millis(grace)))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
