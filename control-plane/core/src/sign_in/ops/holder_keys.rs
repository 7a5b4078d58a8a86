//! The keys that the sessions of people and trust rules act as.

use wcdn_config::SsoRole;
use wcdn_proto::Scopes;
use wcdn_store::{
    audit::author::Author,
    keys::{
        api_key::ApiKey,
        holder::{Holder, Holders},
        model::{Key, KeyChange, NewKey, Settings, is_legible, unfit_name},
    },
    log::model::Action,
    revision::RevisionPrecondition,
    sign_in::{conditions::RoleConditions, people::Person},
};

use crate::{
    auth::AccessControl, ops::owners, purge::ops::append_as, records::Records, refusal::Refusal,
    sign_in::SignIn,
};

/// Characters of a person's name in the name of their key, which also has the role and may have a number.
const MAX_PERSON_CHARS: usize = 50;

/// Maximum number of earlier keys with the same name.
const MAX_NAMESAKES: u32 = 1_000;

/// The author of the changes that follow from `sso.role`.
const AUTHOR: &str = "sign-in";

/// Whether [`create`] added a key.
pub(super) enum Outcome {
    Created(Key),
    Exists(Key),
}

/// Gives the keys of people the permissions that their roles have now, and ends the sessions that the configuration no longer
/// grants: those of another issuer, and those of a role that was removed or now admits fewer people.
///
/// A missing role does not revoke a key, so that a mistake in the configuration destroys no webhook or membership.
#[wcdn_boxed::boxed]
pub async fn apply_roles(records: &Records, sign_in: &SignIn) -> Result<(), Refusal> {
    let store = &records.store;
    let keys = store.in_time(store.keys_of_holders(Holders::People)).await?;
    for key in keys.into_iter().filter(|key| key.revoked_at_ms == 0) {
        let Holder::Person { id: person, role: name } = &key.holder else { continue };
        let role = sign_in.config.roles.iter().find(|role| role.name == *name);
        let settings = match role {
            Some(role) => role_settings(records, role).await,
            None => Err(Refusal::NoRole { problem: format!("the role {name:?} was removed") }),
        };
        let granted = store.in_time(store.session_conditions(&key.id)).await?;
        let problem = match settings {
            Ok(settings) => {
                update(records, key.clone(), settings).await?;
                let Some(role) = role.filter(|_| !granted.is_empty()) else { continue };
                outdated_grant(records, sign_in, person, role, &granted).await?.map(str::to_owned)
            }
            Err(Refusal::NoRole { problem }) => (!granted.is_empty()).then_some(problem),
            Err(refusal) => return Err(refusal),
        };
        if let Some(problem) = problem {
            end_sessions(records, key, &problem).await?;
        }
    }
    Ok(())
}

/// Returns why a person's sessions in a role, which were `granted` on these conditions, must end.
async fn outdated_grant(
    records: &Records,
    sign_in: &SignIn,
    person: &str,
    role: &SsoRole,
    granted: &[Option<RoleConditions>],
) -> Result<Option<&'static str>, Refusal> {
    let found = records.store.in_time(records.store.find_people(person)).await?;
    if !found.iter().any(|person| sign_in.issuer() == Some(person.issuer.as_str())) {
        return Ok(Some("sso.issuer was replaced"));
    }
    let current = RoleConditions::new(&sign_in.config, role);
    let is_narrowed = granted.iter().flatten().any(|earlier| !earlier.imply(&current));
    Ok(is_narrowed.then_some("the role's groups or claims were changed"))
}

/// Returns the error that a person would get with the first role that cannot be used.
pub(crate) async fn check_roles(records: &Records, sign_in: &SignIn) -> Result<(), Refusal> {
    for role in &sign_in.config.roles {
        role_settings(records, role).await?;
    }
    Ok(())
}

/// Returns the permissions of a role.
///
/// # Errors
/// [`Refusal::NoRole`] if nobody may be given access to one of its tenants.
pub(super) async fn role_settings(records: &Records, role: &SsoRole) -> Result<Settings, Refusal> {
    for tenant in &role.tenants {
        match owners::check_grant(records, tenant).await {
            Ok(()) => {}
            Err(Refusal::Invalid { violations }) => {
                let cause = violations.first().map(|it| it.problem.as_str()).unwrap_or_default();
                let problem =
                    format!("the operator must correct the role {:?}: it {cause}", role.name);
                return Err(Refusal::NoRole { problem });
            }
            Err(refusal) => return Err(refusal),
        }
    }
    let mut owners = role.tenants.clone();
    owners.sort();
    owners.dedup();
    let scopes = role.scopes.join(" ").parse().unwrap_or(Scopes::NONE);
    Ok(Settings { scopes, owners, ..Settings::unrestricted() })
}

/// Returns the key of a person in a role, and creates it at their first sign-in.
pub(super) async fn of_person(
    records: &Records,
    access: &AccessControl,
    person: &Person,
    role: &SsoRole,
    settings: Settings,
) -> Result<Key, Refusal> {
    let holder = Holder::Person { id: person.id.clone(), role: role.name.clone() };
    let shown: String = person.name.chars().take(MAX_PERSON_CHARS).collect();
    let mut name = format!("{} ({})", shown.trim_end(), role.name);
    if !is_legible(&name) || unfit_name(&name).is_some() {
        name = format!("{} ({})", person.id, role.name);
    }
    let author = Author::internal(AUTHOR);
    match create(records, access, holder, &name, settings.clone(), &author).await? {
        Outcome::Created(key) => Ok(key),
        Outcome::Exists(key) => update(records, key, settings).await,
    }
}

/// Creates a holder's key, unless it has one. A key's name is never reused, so a number is appended to a name that is taken.
pub(super) async fn create(
    records: &Records,
    access: &AccessControl,
    holder: Holder,
    name: &str,
    settings: Settings,
    author: &Author,
) -> Result<Outcome, Refusal> {
    let store = &records.store;
    for number in 1..=MAX_NAMESAKES {
        if let Some(key) = store.in_time(store.key_of_holder(&holder.id())).await? {
            return Ok(Outcome::Exists(key));
        }
        let name = if number == 1 { name.to_owned() } else { format!("{name} {number}") };
        if store.in_time(store.key(&name)).await?.is_some() {
            continue;
        }
        // The secret is discarded.
        let secret = ApiKey::generate();
        let new = NewKey {
            id: secret.id().parse().expect("a new key has an ID"),
            name,
            text: access.keyring.hashes(secret.expose()),
            settings: settings.clone(),
            holder: holder.clone(),
        };
        let key = Key::begun(&new, &author.name, wcdn_store::now_ms());
        let create = Action::Key(KeyChange::Create(Box::new(new)));
        match append_as(records, create, author.clone(), None).await {
            // A concurrent request took the name, or created the holder's key.
            Err(Refusal::KeyNameTaken { .. }) => {}
            result => return result.map(|_| Outcome::Created(key)),
        }
    }
    Err(Refusal::KeyNameTaken { name: name.to_owned() })
}

async fn update(records: &Records, key: Key, settings: Settings) -> Result<Key, Refusal> {
    if key.settings == settings {
        return Ok(key);
    }
    let replaces = RevisionPrecondition::Any;
    let change = KeyChange::Update { id: key.id.clone(), replaces, settings: settings.clone() };
    append_as(records, Action::Key(change), Author::internal(AUTHOR), None).await?;
    Ok(Key { settings, ..key })
}

async fn end_sessions(records: &Records, key: Key, problem: &str) -> Result<(), Refusal> {
    tracing::warn!(
        key = key.name,
        problem,
        "ending sessions that the configuration no longer grants"
    );
    let change = KeyChange::EndSessions { id: key.id, session: None };
    append_as(records, Action::Key(change), Author::internal(AUTHOR), None).await.map(drop)
}
