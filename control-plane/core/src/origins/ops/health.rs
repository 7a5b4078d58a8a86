//! How origins are doing: told, and asked anew.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    audit::model::{AuditCategory, AuditDraft},
    now_ms,
    origins::{
        Cell,
        model::{
            probe::Probe,
            record::{Change, Origin, State},
            standing::Level,
            target::{Key, Kind, Target},
            traffic::Seen,
        },
    },
};

use crate::{
    auth::{Caller, Operation},
    ops::streams::{ResponseReceiver, ResponseSender, StreamFactory},
    origins::Monitor,
    records::Records,
    refusal::Refusal,
};

/// Changes of state that are told of one origin.
const MAX_CHANGES: usize = 10;

/// Names in one request.
const MAX_NAMES: usize = 1_000;

pub async fn get(
    records: &Records,
    health: &Monitor,
    _: &Caller,
    request: admin::GetOriginHealthRequest,
) -> Result<admin::GetOriginHealthResponse, Refusal> {
    let pool = health.pools.now();
    let targets = chosen(health, &request.names, request.kind())?;
    let mut known = records.store.origins().await?;
    let now_ms = now_ms();
    let mut listed: Vec<(Target, Origin)> = targets
        .into_iter()
        .map(|target| {
            let known = known.remove(&target.key).filter(|it| it.url == target.url.to_string());
            let origin = known.unwrap_or_else(|| Origin::new(&target, now_ms));
            (target, origin)
        })
        .collect();
    if request.healthy {
        listed.retain(|(_, origin)| origin.state == State::At(Level::Healthy));
    }
    if request.best > 0 {
        listed.sort_by_key(|(_, origin)| (origin.state == State::Ejected, Reverse(origin.score)));
        listed.truncate(usize::try_from(request.best).unwrap_or(usize::MAX));
    }
    let details = match request.brief {
        true => Details::default(),
        false => Details::read(records, now_ms).await?,
    };
    let origins =
        listed.iter().map(|(target, origin)| details.tell(health, target, origin)).collect();
    Ok(admin::GetOriginHealthResponse { revision: pool.revision, origins })
}

pub fn probe(
    records: &Records,
    health: &Monitor,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::ProbeOriginsRequest,
) -> Result<ResponseReceiver<admin::ProbeOriginsResponse>, Refusal> {
    let targets = chosen(health, &request.names, request.kind())?;
    let room = streams.acquire_permit(caller)?;
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::ProbeOrigins.audit_action() },
        caller.author(),
    );
    let detail = json!({"origins": targets.len()});
    records.audit.note_often(AuditDraft { detail, ..draft }, Instant::now());
    let health = health.clone();
    Ok(streams.spawn_operator_stream(room, caller, move |sender| async move {
        probe_all(&health, &sender, targets).await
    }))
}

async fn probe_all(
    health: &Monitor,
    sender: &ResponseSender<admin::ProbeOriginsResponse>,
    targets: Vec<Target>,
) -> Result<(), Refusal> {
    let mut asking: FuturesUnordered<_> = targets
        .iter()
        .map(|target| async { (target.key.clone(), health.prober.probe(target).await) })
        .collect();
    let mut probes = HashMap::new();
    while let Some((key, answered)) = asking.next().await {
        for probe in &answered {
            let (kind, name) = (key.kind.to_wire().into(), key.name.to_string());
            let probe = Some(to_wire(probe));
            sender.send(admin::ProbeOriginsResponse { kind, name, probe }).await?;
        }
        probes.insert(key, answered);
    }
    health.take(probes).await;
    Ok(())
}

/// Those of the pool that are asked about.
fn chosen(
    health: &Monitor,
    names: &[String],
    kind: admin::OriginKind,
) -> Result<Vec<Target>, Refusal> {
    if names.len() > MAX_NAMES {
        let problem = format!("has {} entries; the maximum is {MAX_NAMES}", names.len());
        return Err(Refusal::invalid("names", problem));
    }
    let mut targets = Target::all(&health.pools.now());
    targets.retain(|target| match kind {
        admin::OriginKind::Unspecified => true,
        kind => target.key.kind.to_wire() == kind,
    });
    let known: HashSet<&str> = targets.iter().map(|target| target.key.name.as_str()).collect();
    if let Some((n, name)) =
        names.iter().enumerate().find(|(_, name)| !known.contains(name.as_str()))
    {
        let name: String = name.chars().take(80).collect();
        return Err(Refusal::invalid(
            format!("names[{n}]"),
            format!("is {name:?}, which is not a known origin"),
        ));
    }
    let wanted: HashSet<&str> = names.iter().map(String::as_str).collect();
    targets.retain(|target| wanted.is_empty() || wanted.contains(target.key.name.as_str()));
    Ok(targets)
}

/// What is told of each only if it is asked for.
#[derive(Default)]
struct Details {
    strips: HashMap<Key, Vec<Cell>>,
    changes: HashMap<Key, Vec<Change>>,
    are_wanted: bool,
}

impl Details {
    async fn read(records: &Records, now_ms: u64) -> Result<Self, Refusal> {
        let mut changes: HashMap<Key, Vec<Change>> = HashMap::new();
        for change in records.store.origin_changes().await? {
            let of = changes.entry(change.key.clone()).or_default();
            if of.len() < MAX_CHANGES {
                of.push(change);
            }
        }
        Ok(Self { strips: records.store.strips(now_ms).await?, changes, are_wanted: true })
    }

    fn tell(&self, health: &Monitor, target: &Target, origin: &Origin) -> admin::OriginHealth {
        let ejected = target.origin.ejected;
        let last = origin.probes.first();
        let mut response = admin::OriginHealth {
            kind: origin.key.kind.to_wire().into(),
            origin: Some(target.origin.clone()),
            state: origin.state.to_wire().into(),
            reason: if ejected { &target.origin.reason } else { &origin.reason }.clone(),
            since_ms: if last.is_some() { origin.since_ms } else { 0 },
            score: u32::from(origin.score),
            probed_at_ms: last.map_or(0, |last| last.at_ms),
            p50_us: origin.p50().map_or(0, micros),
            success_percent: origin.success_percent().unwrap_or(0),
            lied_at_ms: origin.record.lied_at_ms,
            ..admin::OriginHealth::default()
        };
        if self.are_wanted {
            let strip = self.strips.get(&origin.key).into_iter().flatten();
            let changes = self.changes.get(&origin.key).into_iter().flatten();
            response.probes = origin.probes.iter().map(to_wire).collect();
            response.strip = strip.map(cell).collect();
            response.changes = changes.map(changed).collect();
            response.regions = regions(health, &origin.key);
        }
        response
    }
}

fn regions(health: &Monitor, key: &Key) -> Vec<admin::RegionTraffic> {
    if key.kind == Kind::Publisher {
        return Vec::new();
    }
    let seen = health.traffic.lock().of(&key.name, Instant::now());
    let region = |(region, Seen { counts, .. }): (wcdn_proto::Region, Seen)| admin::RegionTraffic {
        region: region.to_string(),
        traffic: Some(counts.to_wire(key.name.as_str())),
        head_p50_ms: counts.head_quantile_ms(0.5),
        head_p95_ms: counts.head_quantile_ms(0.95),
    };
    seen.into_iter().map(region).collect()
}

fn to_wire(probe: &Probe) -> admin::OriginProbe {
    admin::OriginProbe {
        at_ms: probe.at_ms,
        asked: probe.asked.as_str().to_owned(),
        result: probe.result().to_owned(),
        reason: probe.reason().to_owned(),
        took_us: micros(probe.took),
    }
}

fn cell(cell: &Cell) -> admin::HealthCell {
    let count = |count| u32::try_from(count).unwrap_or(u32::MAX);
    admin::HealthCell { from_ms: cell.from_ms, good: count(cell.good), bad: count(cell.bad) }
}

fn changed(change: &Change) -> admin::OriginChange {
    admin::OriginChange {
        at_ms: change.at_ms,
        from: change.from.to_wire().into(),
        to: change.to.to_wire().into(),
        reason: change.reason.clone(),
    }
}

fn micros(time: std::time::Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
