//! `wcdn edges regions`: lists, drains and resumes regions.

use serde::Serialize;
use wcdn_json::fleet::regions as json;
use wcdn_proto::pb::admin::v1::{
    DrainRegionRequest, ListRegionsRequest, RegionStatus, ResumeRegionRequest,
};

use crate::{
    args::regions::{RegionsArgs, RegionsCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, print_warning},
    table::{Cell, Table, Tone},
    text::NOTHING,
};

#[derive(Debug, Serialize)]
struct Document {
    regions: Vec<json::RegionStatus>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: RegionsArgs,
) -> Result<CommandOutcome, Failure> {
    let changed = match args.command {
        None | Some(RegionsCommand::List) => return list(client, output).await,
        Some(RegionsCommand::Drain { region, reason, force }) => {
            let rpc = async |admin: &mut Admin, request| admin.regions.drain_region(request).await;
            let request = DrainRegionRequest { region, reason, force };
            client.call("the drain request", request, rpc).await?.region
        }
        Some(RegionsCommand::Resume { region }) => {
            let rpc = async |admin: &mut Admin, request| admin.regions.resume_region(request).await;
            client.call("the resume request", ResumeRegionRequest { region }, rpc).await?.region
        }
    };
    let status = client.present("the region", changed, "no region")?;
    print_change(client, output, status).await?;
    Ok(CommandOutcome::Done)
}

async fn print_change(
    client: &mut Client,
    output: &Output,
    status: RegionStatus,
) -> Result<(), Failure> {
    if status.connected_edges < status.edges {
        print_warning(&format!(
            "{} of {} edges in {} are connected; the others apply the change when they reconnect",
            status.connected_edges, status.edges, status.region
        ));
    }
    if output.is_json() {
        output.document(&json::RegionStatus::from(status))?;
        return Ok(());
    }
    let effect = match status.state.as_str() {
        "drained" => describe_drain(client, &status).await,
        "serving" => "is resumed and can receive traffic",
        _ => "is resumed, but has no serving edge",
    };
    output.remark(&format!("{} {effect}", status.region))?;
    Ok(())
}

async fn describe_drain(client: &mut Client, status: &RegionStatus) -> &'static str {
    if status.edges == 0 {
        return "is drained; it has no edges, and the drain applies to any that join";
    }
    // The drain has succeeded, even if the API key cannot list regions.
    let Ok(regions) = fetch_regions(client).await else { return "is drained" };
    if !regions.iter().any(|region| region.state == "serving") {
        "is drained, but no other region is serving, so viewers have no region to move to"
    } else if status.serving_edges == 0 {
        "is drained; none of its edges is ready"
    } else {
        "is drained; its edges keep serving while DNS moves viewers away"
    }
}

async fn fetch_regions(client: &mut Client) -> Result<Vec<RegionStatus>, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.regions.list_regions(request).await;
    Ok(client.call("the list of regions", ListRegionsRequest {}, rpc).await?.regions)
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let regions = fetch_regions(client).await?;
    if output.is_json() {
        let regions = regions.into_iter().map(json::RegionStatus::from).collect();
        output.document(&Document { regions })?;
    } else if regions.is_empty() {
        output.remark("no regions; a region appears when its first edge connects")?;
    } else {
        output.table(&table(output, &regions))?;
    }
    Ok(CommandOutcome::Done)
}

fn table(output: &Output, regions: &[RegionStatus]) -> Table<7> {
    let mut table = Table::new(["REGION", "STATE", "EDGES", "READY", "DRAINED", "BY", "REASON"]);
    table.set_secondary(&["BY", "DRAINED"]);
    for status in regions {
        let tone = match status.state.as_str() {
            "serving" => Tone::Good,
            "unavailable" => Tone::Bad,
            _ => Tone::Doubtful,
        };
        table.row([
            (&status.region).into(),
            Cell::toned(&status.state, tone),
            status.edges.to_string().into(),
            status.serving_edges.to_string().into(),
            output.time(status.drained_at_ms).into(),
            optional(&status.drained_by),
            optional(&status.drain_reason),
        ]);
    }
    table
}

fn optional(text: &str) -> Cell {
    Cell::from(if text.is_empty() { NOTHING } else { text })
}
