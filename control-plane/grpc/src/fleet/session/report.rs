//! Validation and recording of the reports that an edge sends in its session.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, timeout};
use wcdn_core::{refusal::Refusal, services::Services};
use wcdn_proto::{Position, pb::edge::v1 as edge};
use wcdn_store::fleet::model::NodeRegistration;

/// How long a report waits for the log, if it tells of an event that cannot be read here yet: what an
/// event did is told to a receipt that is there.
const BEHIND: Duration = Duration::from_secs(3);

/// Outcomes, pins and preloads of one report: several times what nodes send.
const MAX_OUTCOMES: usize = 4_096;
const MAX_PINS: usize = 4_096;
const MAX_PRELOADS: usize = 1_024;

/// Origins and lies of one report: several times what nodes have.
const MAX_ORIGINS: usize = 4_096;
const MAX_LIES: usize = 1_024;

/// Records a report that the edge `who` sent in the session with the number `session`.
pub(super) async fn record(
    services: &Services,
    who: &NodeRegistration,
    session: u64,
    report: edge::Report,
) -> Result<(), Refusal> {
    let applied = Position::from(report.applied);
    bounded("report.outcomes", report.outcomes.len(), MAX_OUTCOMES)?;
    bounded("report.origins", report.origins.len(), MAX_ORIGINS)?;
    bounded("report.lies", report.lies.len(), MAX_LIES)?;
    if let Some(live) = &report.live {
        services.live_traffic.record_report(&who.node, &who.region, live, Instant::now());
    }
    services.health.heard(who, &report.origins, &report.lies);
    let places = report.outcomes.iter().map(|outcome| Position::from(outcome.position));
    catch_up(services, places.fold(applied, Position::max)).await;
    // Whoever is ahead shows its proof when it registers.
    let Services { nodes, records, .. } = services;
    nodes.rollback.verify_position(records, applied, Bytes::new()).await?;
    nodes.record_applied(who, applied);
    let node = &who.node;
    if let Some(pins) = &report.pins {
        bounded("report.pins.states", pins.states.len(), MAX_PINS)?;
        services.nodes.pins.lock().reported(node, session, pins)?;
    }
    if let Some(checks) = report.checks {
        services.nodes.verification.record(node, session, checks);
    }
    bounded("report.preloads", report.preloads.len(), MAX_PRELOADS)?;
    let settled = services.nodes.preloads.lock().reported(node, session, &report.preloads);
    services.metrics.preloaded(settled.done, settled.failed);
    let mut tracker = services.nodes.tracker.lock();
    tracker.reported(node, session, &report, Instant::now());
    Ok(())
}

/// Knows what a report tells of, also if another control plane wrote it, if that is soon.
async fn catch_up(services: &Services, last: Position) {
    if services.records.log.catch_up(last).await {
        return;
    }
    let mut heads = services.records.log.heads();
    let known = timeout(BEHIND, heads.wait_for(|head| *head >= last));
    drop(services.lifecycle.end_streams.run_until_cancelled(known).await);
}

fn bounded(field: &'static str, count: usize, most: usize) -> Result<(), Refusal> {
    match count <= most {
        true => Ok(()),
        false => {
            Err(Refusal::invalid(field, format!("has {count} entries; the maximum is {most}")))
        }
    }
}
