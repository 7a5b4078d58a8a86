//! `wcdn status`: the health of the deployment, and the state of the control plane.

mod health;
mod jobs;

use std::time::{Duration, SystemTime};

use serde::Serialize;
use wcdn_json::fleet as json;
use wcdn_proto::pb::admin::v1::{Committee, GetStatusRequest, GetStatusResponse};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text::{self, NOTHING},
};

/// Differs from REST: a missing `committee`, `backups` or `health` is null, not omitted.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    endpoint: &'a str,
    version: &'a str,
    head: Option<String>,
    floor_seq: u64,
    nodes_live: u64,
    committee: Option<json::Committee>,
    checks_by_proof: u64,
    checks_by_id: u64,
    backups: Option<json::BackupStatus>,
    jobs: Vec<json::JobStatus>,
    health: Option<json::health::HealthReport>,
}

pub(super) async fn show(
    client: &mut Client,
    output: &Output,
    lists_jobs: bool,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.get_status(request).await;
    let status = client.call("status", GetStatusRequest {}, rpc).await?;
    let head = wcdn_json::position(status.head);
    if output.is_json() {
        output.document(&Document {
            endpoint: client.address(),
            version: &status.version,
            head,
            floor_seq: status.floor_seq,
            nodes_live: status.nodes_live,
            committee: status.committee.clone().map(Into::into),
            checks_by_proof: status.checks_by_proof,
            checks_by_id: status.checks_by_id,
            backups: status.backups.clone().map(Into::into),
            jobs: status.jobs.iter().cloned().map(Into::into).collect(),
            health: status.health.clone().map(Into::into),
        })?;
        return Ok(CommandOutcome::Done);
    }
    if lists_jobs && !status.jobs.is_empty() {
        output.table(&jobs::table(&status.jobs, SystemTime::now()))?;
        return Ok(CommandOutcome::Done);
    }
    let mut table =
        Table::new(["CONTROL PLANE", "VERSION", "LOG POSITION", "OLDEST SEQ", "LIVE EDGES"]);
    if !output.shows_details() {
        table.hide(&["LOG POSITION", "OLDEST SEQ"]);
    }
    table.row([
        client.address().into(),
        (&status.version).into(),
        head.as_deref().unwrap_or(NOTHING).into(),
        status.floor_seq.to_string().into(),
        status.nodes_live.to_string().into(),
    ]);
    output.table(&table)?;
    if lists_jobs {
        output.remark("This control plane is too old to list its background jobs.")?;
    }
    for line in status.committee.iter().flat_map(known).chain(proved(&status)) {
        output.remark(&line)?;
    }
    health::print(output, &status)?;
    Ok(CommandOutcome::Done)
}

/// What is known of storage nodes, and why it is no more.
fn known(committee: &Committee) -> Vec<String> {
    let Committee { epoch, nodes, left_out, age_ms, problem } = committee;
    let mut lines = Vec::new();
    if *nodes > 0 {
        let of = if *epoch > 0 { format!(" in epoch {epoch}") } else { String::new() };
        let but = if *left_out > 0 { format!("; {left_out} skipped") } else { String::new() };
        let nodes = text::count(*nodes, "storage node");
        lines.push(format!(
            "Walrus committee: {nodes}{of}, updated {} ago{but}",
            age(Duration::from_millis(*age_ms))
        ));
    }
    if !problem.is_empty() {
        lines.push(format!("cannot fetch the list of Walrus storage nodes: {problem}"));
    }
    lines
}

/// How many checks took a proof.
fn proved(status: &GetStatusResponse) -> Option<String> {
    let (proved, computed) = (status.checks_by_proof, status.checks_by_id);
    let all = proved.saturating_add(computed);
    let share = proved.saturating_mul(100).checked_div(all)?;
    Some(format!(
        "{share} % of {} used hashes from storage nodes",
        text::count(all, "blob verification")
    ))
}

/// A span in its largest unit.
fn age(span: Duration) -> String {
    let seconds = span.as_secs();
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", seconds / 60),
        7_200..172_800 => format!("{} h", seconds / 3_600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_nodes_are_told_with_their_age_and_what_is_wrong() {
        let committee = Committee {
            epoch: 34,
            nodes: 101,
            left_out: 2,
            age_ms: 300_000,
            problem: String::new(),
        };
        assert_eq!(
            known(&committee),
            ["Walrus committee: 101 storage nodes in epoch 34, updated 5 min ago; 2 skipped"]
        );
        let file =
            Committee { epoch: 0, nodes: 1, left_out: 0, age_ms: 200_000_000, problem: "x".into() };
        assert_eq!(
            known(&file),
            [
                "Walrus committee: 1 storage node, updated 2 days ago",
                "cannot fetch the list of Walrus storage nodes: x"
            ]
        );
        assert_eq!(known(&Committee::default()), [""; 0]);
    }

    #[test]
    fn the_share_of_proofs_is_told_once_there_are_checks() {
        let of = |checks_by_proof, checks_by_id| {
            proved(&GetStatusResponse {
                checks_by_proof,
                checks_by_id,
                ..GetStatusResponse::default()
            })
        };
        assert_eq!(of(0, 0), None);
        assert_eq!(
            of(199, 1).unwrap(),
            "99 % of 200 blob verifications used hashes from storage nodes"
        );
    }
}
