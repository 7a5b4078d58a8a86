//! `wcdn team offboard`: ends the access of a person or an API key, and revokes what outlives it.

use std::io::{self, Write as _};

use wcdn_json::keys::offboarding::KeyImpact;
use wcdn_proto::pb::admin::v1::{
    GetCallerRequest, GetCallerResponse, GetKeyImpactRequest, GetKeyImpactResponse,
    GetPersonImpactRequest, KeyImpactItem, OffboardPersonRequest, RevokeKeyRequest,
};

use crate::{
    args::{Args, Command, ConnectionArgs, team::OffboardArgs},
    client::{Admin, Client},
    commands::{
        self,
        confirm::{ask, can_prompt, confirm},
        keys::offboarding::{join_lines, remaining_lines},
    },
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
};

const LABEL: &str = "the offboarding";

/// The commands and options that the control plane may have this command run. None of them reads or writes a local file
/// that the control plane could choose.
const REVOKING_COMMANDS: [&str; 12] = [
    "alerts channels delete",
    "cache hooks delete",
    "domains certificate",
    "domains delete",
    "keys delete",
    "keys rotate",
    "links rotate",
    "sites protect",
    "team trust delete",
    "vaults members delete",
    "vaults rotate",
    "webhooks rotate",
];
const REVOKING_OPTIONS: [&str; 6] =
    ["--clear", "--grace", "--previews-only", "--site", "--vault", "--walrus-site"];

enum Leaver {
    Person(String),
    Key(String),
}

pub(super) async fn run(
    client: &mut Client,
    connection: &ConnectionArgs,
    output: &Output,
    args: OffboardArgs,
) -> Result<CommandOutcome, Failure> {
    let leaver = match &args.key {
        Some(key) => Leaver::Key(key.clone()),
        None => Leaver::Person(args.person.clone().unwrap_or_default()),
    };
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call(LABEL, GetCallerRequest {}, rpc).await?;
    let impact = leaver.fetch_impact(client).await?;
    if !args.dry_run && leaver.includes(&caller, &impact) {
        return Err(Failure::OffboardsItself { leaver: leaver.label() });
    }
    let impact = KeyImpact::from(impact);
    if args.dry_run {
        print_report(output, &impact, &preview_lines(&impact))?;
        return Ok(CommandOutcome::Done);
    }
    if can_prompt() && !args.yes {
        io::stderr().write_all(join_lines(&preview_lines(&impact)).as_bytes())?;
        confirm(&format!("This ends the access of {}.", leaver.label()), "nothing was changed")?;
    }
    leaver.end_access(client, args.reason.clone()).await?;
    if !output.is_json() {
        output.remark(&format!("ended the access of {}", leaver.label()))?;
    }

    // The leaver could create more until now.
    let mut remains = leaver.fetch_impact(client).await?.remains;
    let own_key = caller.key.unwrap_or_default().name;
    let is_own = |item: &KeyImpactItem| item.kind == "child_key" && item.name == own_key;
    if let Some(index) = remains.iter().position(is_own) {
        remains.remove(index);
        complain(&format!("keeping the API key {own_key:?}, because this command uses it"));
    }
    let revoked = revoke_items(connection, output, &args, &remains).await;
    let left = KeyImpact { stops: impact.stops, ..leaver.fetch_impact(client).await?.into() };
    let mut lines = stopping_lines("Stopped:", &left);
    lines.extend(remaining_lines("Still valid:", &left));
    print_report(output, &left, &lines)?;
    revoked
}

impl Leaver {
    fn label(&self) -> String {
        match self {
            Self::Person(name) => format!("{name:?}"),
            Self::Key(name) => format!("API key {name:?}"),
        }
    }

    /// Returns whether ending the leaver's access would end the caller's.
    fn includes(&self, caller: &GetCallerResponse, impact: &GetKeyImpactResponse) -> bool {
        match (self, &caller.session, &caller.key) {
            (_, Some(session), _) => {
                impact.stops.iter().any(|item| item.kind == "session" && item.name == session.id)
            }
            (Self::Key(key), None, Some(own)) => *key == own.id || *key == own.name,
            _ => false,
        }
    }

    async fn fetch_impact(&self, client: &mut Client) -> Result<GetKeyImpactResponse, Failure> {
        match self {
            Self::Person(person) => {
                let request = GetPersonImpactRequest { person: person.clone() };
                let rpc =
                    async |admin: &mut Admin, request| admin.team.get_person_impact(request).await;
                let response = client.call(LABEL, request, rpc).await?;
                client.present(LABEL, response.impact, "no impact")
            }
            Self::Key(key) => {
                let rpc =
                    async |admin: &mut Admin, request| admin.keys.get_key_impact(request).await;
                client.call(LABEL, GetKeyImpactRequest { key: key.clone() }, rpc).await
            }
        }
    }

    /// Succeeds if the access has already ended.
    async fn end_access(&self, client: &mut Client, reason: String) -> Result<(), Failure> {
        match self {
            Self::Person(person) => {
                let request = OffboardPersonRequest { person: person.clone(), reason };
                let rpc =
                    async |admin: &mut Admin, request| admin.team.offboard_person(request).await;
                client.call(LABEL, request, rpc).await.map(drop)
            }
            Self::Key(key) => {
                let rpc = async |admin: &mut Admin, request| admin.keys.revoke_key(request).await;
                match client.call(LABEL, RevokeKeyRequest { key: key.clone(), reason }, rpc).await {
                    Err(failure) if failure.is_refused_for("KEY_ENDED") => Ok(()),
                    result => result.map(drop),
                }
            }
        }
    }
}

/// Runs the command of each item that the user selects. One that fails does not stop the others.
async fn revoke_items(
    connection: &ConnectionArgs,
    output: &Output,
    args: &OffboardArgs,
    items: &[KeyImpactItem],
) -> Result<CommandOutcome, Failure> {
    let mut attempted: Vec<&str> = Vec::new();
    let mut failed = 0;
    let mut outcome = CommandOutcome::Done;
    for item in items {
        // Signed URLs and the signing secret of a vault have the same command.
        let is_new = !attempted.contains(&item.command.as_str());
        let Some(command) = parse_command(&item.arguments).filter(|_| is_new) else { continue };
        let is_named = args.revoke.iter().any(|kind| kind == "all" || *kind == item.kind);
        let question = format!("{}. Run `{}`?", item.description, item.command);
        if !(is_named || (can_prompt() && !args.yes && ask(&question)?)) {
            continue;
        }
        attempted.push(&item.command);
        match commands::run(connection.clone(), command, *output).await {
            Ok(CommandOutcome::Interrupted) => return Ok(CommandOutcome::Interrupted),
            Ok(CommandOutcome::Done) => {}
            Ok(unconfirmed) => outcome = unconfirmed,
            Err(failure) => {
                complain(&format!("`{}` failed: {}", item.command, failure.line()));
                failed += 1;
            }
        }
    }
    match failed {
        0 => Ok(outcome),
        _ => Err(Failure::NotAll { failed, of: attempted.len(), what: "items were not revoked" }),
    }
}

/// Parses an item's command, if it is one that this version knows to be a revocation.
fn parse_command(arguments: &[String]) -> Option<Command> {
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let mut known = REVOKING_COMMANDS.iter().map(|command| Vec::from_iter(command.split(' ')));
    let verb = known.find(|verb| words.starts_with(verb))?;
    let rest = &words[verb.len()..];
    let mut options =
        rest.iter().take_while(|word| **word != "--").filter(|word| word.starts_with('-'));
    if !options.all(|option| REVOKING_OPTIONS.contains(option)) {
        return None;
    }
    // The user has already confirmed this item.
    let yes = verb.ends_with(&["delete"]).then_some("--yes");
    let line = ["wcdn"].into_iter().chain(verb).chain(yes).chain(rest.iter().copied());
    Some(Args::read(line.map(Into::into)).ok()?.command)
}

fn preview_lines(impact: &KeyImpact) -> Vec<String> {
    let mut lines = stopping_lines("Stops:", impact);
    lines.extend(remaining_lines("Stays valid unless you revoke it:", impact));
    lines
}

fn stopping_lines(heading: &str, impact: &KeyImpact) -> Vec<String> {
    let mut lines = Vec::from_iter((!impact.stops.is_empty()).then(|| heading.to_owned()));
    lines.extend(impact.stops.iter().map(|item| format!("  {}", item.description)));
    if impact.stops.iter().any(|item| matches!(item.kind.as_str(), "webhook" | "hook")) {
        lines.push("  Another key can take over webhooks and purge hooks, also later:".to_owned());
        lines.push("    wcdn keys transfer KEY --to OTHER_KEY".to_owned());
        lines.push("  A person has one KEY for each role, named 'NAME (ROLE)'.".to_owned());
    }
    lines
}

fn print_report(output: &Output, impact: &KeyImpact, lines: &[String]) -> io::Result<()> {
    if output.is_json() {
        return output.document(impact);
    }
    output.write(&join_lines(lines))?;
    if impact.remains.is_empty() {
        output.remark("found no other access to revoke")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_control_plane_can_only_have_revocations_run() {
        for (line, is_run) in [
            ("domains delete www.example.com --site blog", true),
            ("alerts channels delete -- -x", true),
            ("keys rotate ci --grace 1h", true),
            ("team trust delete blog", true),
            ("", false),
            ("upload /etc --vault public", false),
            ("sites protect blog --password-file /etc/passwd", false),
            ("domains certificate a.test --cert=a --key=b", false),
            ("keys delete ci --endpoint other.test:1", false),
        ] {
            let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            assert_eq!(parse_command(&arguments).is_some(), is_run, "{line}");
        }
    }
}
