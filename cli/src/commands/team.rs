//! `wcdn team`, and its commands for people and sessions.

mod offboard;
mod trust;
mod workflow;

use serde_json::json;
use wcdn_json::{sign_in::Session, team::Person};
use wcdn_proto::pb::admin::v1::{
    ListPeopleRequest, ListSessionsRequest, RestorePersonRequest, RevokeSessionRequest,
};

use super::pages::{PAGE_SIZE, fetch_pages};
use crate::{
    args::{
        ConnectionArgs,
        team::{PeopleCommand, SessionsCommand, TeamCommand, TrustCommand},
    },
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
};

const PEOPLE_LABEL: &str = "the list of people";
const PERSON_LABEL: &str = "the person";
const SESSIONS_LABEL: &str = "the list of sessions";

pub(super) async fn run(
    client: &mut Client,
    connection: &ConnectionArgs,
    output: &Output,
    command: TeamCommand,
) -> Result<CommandOutcome, Failure> {
    match command {
        TeamCommand::People { command } => match command.unwrap_or(PeopleCommand::List) {
            PeopleCommand::List => list_people(client, output).await?,
            PeopleCommand::Restore { person } => restore_person(client, output, person).await?,
        },
        TeamCommand::Sessions { command } => match command.unwrap_or(SessionsCommand::List) {
            SessionsCommand::List => list_sessions(client, output).await?,
            SessionsCommand::Delete { session } => revoke_session(client, output, session).await?,
        },
        TeamCommand::Trust { command } => match command.unwrap_or(TrustCommand::List) {
            TrustCommand::List => trust::list(client, output).await?,
            TrustCommand::Create(args) => trust::create(client, output, *args).await?,
            TrustCommand::Delete { rule } => trust::delete(client, output, rule).await?,
        },
        TeamCommand::Offboard(args) => {
            return offboard::run(client, connection, output, args).await;
        }
    }
    Ok(CommandOutcome::Done)
}

async fn list_people(client: &mut Client, output: &Output) -> Result<(), Failure> {
    let mut people = fetch_pages(client, PEOPLE_LABEL, async |client, page_token| {
        let request = ListPeopleRequest { page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.team.list_people(request).await;
        let page = client.call(PEOPLE_LABEL, request, rpc).await?;
        Ok((page.people, page.next_page_token))
    })
    .await?;
    people.sort_by(|a, b| a.name.cmp(&b.name));
    if output.is_json() {
        let people: Vec<Person> = people.into_iter().map(Person::from).collect();
        return Ok(output.document(&json!({ "people": people }))?);
    }
    let mut table = Table::new(["ID", "NAME", "STATE", "LAST SIGN-IN", "ROLES"]);
    table.set_secondary(&["ID"]);
    for person in &people {
        let state = if person.offboarded_at_ms > 0 { "offboarded" } else { "active" };
        table.row([
            (&person.id).into(),
            (&person.name).into(),
            state.into(),
            output.time(person.signed_in_at_ms).into(),
            person.roles.join(" ").into(),
        ]);
    }
    output.table(&table)?;
    if people.is_empty() {
        output.remark(
            "nobody has signed in yet; the control plane's [sso] section enables sign-in",
        )?;
    }
    Ok(())
}

async fn restore_person(
    client: &mut Client,
    output: &Output,
    person: String,
) -> Result<(), Failure> {
    let rpc = async |admin: &mut Admin, request| admin.team.restore_person(request).await;
    let response = client.call(PERSON_LABEL, RestorePersonRequest { person }, rpc).await?;
    let person = client.present(PERSON_LABEL, response.person, "no person")?;
    if output.is_json() {
        return Ok(output.document(&Person::from(person))?);
    }
    Ok(output.remark(&format!("{:?} can sign in again", person.name))?)
}

async fn list_sessions(client: &mut Client, output: &Output) -> Result<(), Failure> {
    let sessions = fetch_pages(client, SESSIONS_LABEL, async |client, page_token| {
        let request = ListSessionsRequest { page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.team.list_sessions(request).await;
        let page = client.call(SESSIONS_LABEL, request, rpc).await?;
        Ok((page.sessions, page.next_page_token))
    })
    .await?;
    if output.is_json() {
        let sessions: Vec<Session> = sessions.into_iter().map(Session::from).collect();
        return Ok(output.document(&json!({ "sessions": sessions }))?);
    }
    let mut table = Table::new(["ID", "NAME", "KIND", "IP", "STARTED", "EXPIRES"]);
    table.set_secondary(&["IP", "STARTED"]);
    for session in &sessions {
        table.row([
            (&session.id).into(),
            (&session.key_name).into(),
            (&session.kind).into(),
            (&session.address).into(),
            output.time(session.created_at_ms).into(),
            output.time(session.expires_at_ms).into(),
        ]);
    }
    Ok(output.table(&table)?)
}

async fn revoke_session(
    client: &mut Client,
    output: &Output,
    session: String,
) -> Result<(), Failure> {
    let request = RevokeSessionRequest { session: session.clone() };
    let rpc = async |admin: &mut Admin, request| admin.team.revoke_session(request).await;
    client.call("the session", request, rpc).await?;
    if output.is_json() {
        return Ok(output.document(&json!({ "deleted": session }))?);
    }
    Ok(output.remark(&format!("revoked session {session}"))?)
}
