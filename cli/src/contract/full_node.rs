//! Cases for the Sui full node.

use std::{collections::HashSet, time::Duration};

use wcdn_probe::full_node::{self as probe, MAX_CHECKPOINT_AGE};
use wcdn_walrus::{Encoding, Network, Prices};

use super::{
    outcome::{CaseResult, Stop, ensure},
    session::Session,
    spending::Trust,
};
use crate::text::{self, Moment, count};

/// How late an epoch change may start.
const MAX_EPOCH_DELAY: Duration = Duration::from_secs(3_600);

pub(super) async fn chain(session: &mut Session) -> CaseResult {
    let info = session.sui.service_info().await?.value;
    session.first_checkpoint = info.checkpoint;
    let mut public_networks = [Network::Mainnet, Network::Testnet].into_iter();
    let network = public_networks.find(|network| network.to_string() == info.chain);
    ensure(network == session.target.network, || {
        format!("the chain {:?}, but --network is {}", info.chain, session.target.network_name())
    })?;
    let time_ms = info.timestamp_ms.ok_or_else(|| Stop::Failed("no checkpoint time".to_owned()))?;
    let age = Duration::from_millis(Moment::now().unix_ms().saturating_sub(time_ms));
    let seen = format!("chain {:?}, with a checkpoint {} s old", info.chain, age.as_secs());
    ensure(age <= MAX_CHECKPOINT_AGE, || seen.clone())?;
    session.spending.trust = Trust::Chain;
    Ok(seen)
}

pub(super) async fn committee(session: &mut Session) -> CaseResult {
    let snapshot = session.read_committee().await?;
    let n_shards = snapshot.n_shards;
    let encoding = Encoding::new(n_shards)?;
    ensure(session.target.network.is_none() || encoding == Encoding::PUBLIC, || {
        format!("{n_shards} shards instead of {}", Encoding::PUBLIC.n_shards())
    })?;
    session.encoding = encoding;
    let members = snapshot.committee.members();
    let shards = members.iter().flat_map(|member| &member.shards);
    let owned = shards.filter(|shard| **shard < n_shards).collect::<HashSet<_>>().len();
    let nodes = count(members.len() as u64, "usable storage node");
    let seen = format!("{nodes} with {owned} of {n_shards} shards");
    ensure(owned >= usize::from(encoding.columns()), || seen.clone())?;
    session.committee = Some(snapshot);
    Ok(seen)
}

pub(super) fn epoch(session: &Session) -> CaseResult {
    let committee = session.committee()?;
    let epoch = committee.epoch;
    let Some(end_ms) = committee.ends_at_ms else {
        return Err(Stop::Skipped(format!("the change to epoch {epoch} is in progress")));
    };
    let now_ms = Moment::now().unix_ms();
    let tolerance_ms = text::millis(MAX_EPOCH_DELAY);
    let earliest_ms = now_ms.saturating_sub(tolerance_ms);
    let latest_ms = (now_ms + tolerance_ms).saturating_add(committee.epoch_duration_ms);
    let end = text::time(end_ms).unwrap_or_else(|| format!("{end_ms} ms"));
    let minutes = committee.epoch_duration_ms / 60_000;
    let seen = format!("epoch {epoch} lasts {minutes} min and ends at {end}");
    ensure((earliest_ms..=latest_ms).contains(&end_ms), || seen.clone())?;
    Ok(seen)
}

pub(super) async fn prices(session: &Session) -> CaseResult {
    let Prices { storage, write } = session.read_prices().await?;
    let seen = format!("{storage} FROST per MiB and epoch, and {write} per MiB written");
    ensure(storage > 0, || seen.clone())?;
    Ok(seen)
}

pub(super) async fn dynamic_fields(session: &Session) -> CaseResult {
    probe::list_dynamic_fields(&session.sui).await?;
    Ok("ListDynamicFields responds".to_owned())
}

pub(super) async fn names(session: &Session) -> CaseResult {
    probe::lookup_name(&session.sui).await?;
    Ok("LookupName responds".to_owned())
}
