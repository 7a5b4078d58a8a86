//! Operations that list, offboard and restore people.

use std::collections::BTreeSet;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    keys::{
        holder::{Holder, Holders},
        model::{Key, KeyChange},
    },
    log::model::Action,
    now_ms,
    revision::RevisionPrecondition,
    sign_in::people::Person,
};

use crate::{
    auth::Caller,
    keys,
    ops::{page::PageBuilder, parse},
    purge::ops::append,
    records::Records,
    refusal::Refusal,
};

pub async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListPeopleRequest,
) -> Result<admin::ListPeopleResponse, Refusal> {
    let store = &records.store;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let keys = store.in_time(store.keys_of_holders(Holders::People)).await?;
    while let Some(rows) = page.next_batch_size() {
        let batch = store.in_time(store.list_people(&page.text_cursor()?, rows)).await?;
        page.extend(batch.into_iter().map(|it| (it.id.clone().into_bytes(), to_wire(it, &keys))));
    }
    let (people, next_page_token) = page.finish();
    Ok(admin::ListPeopleResponse { people, next_page_token })
}

pub async fn get_impact(
    records: &Records,
    _: &Caller,
    request: admin::GetPersonImpactRequest,
) -> Result<admin::GetPersonImpactResponse, Refusal> {
    let person = find(records, request.person).await?;
    let impact = keys::ops::impact_of(records, keys_of(records, &person).await?).await?;
    Ok(admin::GetPersonImpactResponse { impact: Some(impact) })
}

/// Repeating the call finishes one that failed.
pub async fn offboard(
    records: &Records,
    caller: &Caller,
    request: admin::OffboardPersonRequest,
) -> Result<admin::OffboardPersonResponse, Refusal> {
    let reason = parse::text("reason", request.reason)?;
    let mut person = find(records, request.person).await?;
    // This comes first, so that a new sign-in cannot replace a revoked key.
    if person.offboarded_at_ms == 0 {
        person.offboarded_at_ms = now_ms();
        let author = caller.author();
        records.store.set_offboarded(&person, person.offboarded_at_ms, &reason, &author).await?;
    }
    for key in keys_of(records, &person).await?.into_iter().filter(|key| key.revoked_at_ms == 0) {
        let replaces = RevisionPrecondition::Any;
        let revoke = KeyChange::Revoke { id: key.id, replaces, reason: reason.clone() };
        match append(records, Action::Key(revoke), caller, None).await {
            Ok(_) | Err(Refusal::KeyEnded { .. }) => {}
            Err(refusal) => return Err(refusal),
        }
    }
    Ok(admin::OffboardPersonResponse { person: Some(to_wire(person, &[])) })
}

pub async fn restore(
    records: &Records,
    caller: &Caller,
    request: admin::RestorePersonRequest,
) -> Result<admin::RestorePersonResponse, Refusal> {
    let mut person = find(records, request.person).await?;
    if person.offboarded_at_ms > 0 {
        records.store.set_offboarded(&person, 0, "", &caller.author()).await?;
        person.offboarded_at_ms = 0;
    }
    let keys = keys_of(records, &person).await?;
    Ok(admin::RestorePersonResponse { person: Some(to_wire(person, &keys)) })
}

async fn find(records: &Records, id_or_name: String) -> Result<Person, Refusal> {
    let person = parse::text("person", id_or_name)?;
    let mut found = records.store.in_time(records.store.find_people(&person)).await?;
    if found.len() > 1 {
        let ids = Vec::from_iter(found.into_iter().map(|it| it.id)).join(", ");
        let problem =
            format!("is {person:?}, the name of several people; use one of the IDs {ids}");
        return Err(Refusal::invalid("person", problem));
    }
    found.pop().ok_or(Refusal::NoPerson { person })
}

async fn keys_of(records: &Records, person: &Person) -> Result<Vec<Key>, Refusal> {
    Ok(records.store.in_time(records.store.keys_of_holders(Holders::Person(&person.id))).await?)
}

/// `keys` may include those of other people.
fn to_wire(person: Person, keys: &[Key]) -> admin::Person {
    let role_of = |key: &Key| match &key.holder {
        Holder::Person { id, role } if *id == person.id && key.revoked_at_ms == 0 => {
            Some(role.clone())
        }
        _ => None,
    };
    let roles: BTreeSet<String> = keys.iter().filter_map(role_of).collect();
    admin::Person {
        id: person.id,
        name: person.name,
        issuer: person.issuer,
        subject: person.subject,
        roles: roles.into_iter().collect(),
        signed_in_at_ms: person.signed_in_at_ms,
        offboarded_at_ms: person.offboarded_at_ms,
    }
}
