//! Turns the edges' aggregator probes into one check per region and one per aggregator.

use std::collections::BTreeMap;

use wcdn_proto::{
    BlobId, Region,
    pb::{
        admin::v1::Check,
        edge::v1::{AggregatorProbe, ReadResult},
    },
};

use super::{
    check::{CheckBuilder, format_count, format_name_list},
    self_tests::TestedEdge,
};

/// Checks that a region can read the blob from Walrus. The edge's caches are bypassed.
pub(super) fn check_blob_read(edge: &TestedEdge, blob: Option<BlobId>) -> Check {
    let (subject, node) =
        (CheckBuilder::new("read", &edge.registration.region), &edge.registration.node);
    let probes = &edge.result.aggregators;
    let with_result = |result| probes.iter().filter(move |probe| probe.result() == result);
    let total = format_count(probes.len(), "aggregator");
    let blob = blob.map(|blob| blob.to_string()).unwrap_or_default();
    if let Some(fastest) = with_result(ReadResult::Verified).map(|probe| probe.duration_ms).min() {
        let verified = with_result(ReadResult::Verified).count();
        subject.pass(format!(
            "{node} read and verified the blob from {verified} of {total} (fastest {fastest} ms)"
        ))
    } else if with_result(ReadResult::Reachable).next().is_some() {
        let reachable = with_result(ReadResult::Reachable).count();
        subject.warn(
            format!("{node} reaches {reachable} of {total}, but there is no known blob to verify"),
            "Set health.known_blob on the control plane, or pass --blob ID.",
        )
    } else if let Some(probe) = with_result(ReadResult::TooLarge).next() {
        subject.warn(
            format!("{node} did not verify blob {blob}: {}", probe.error),
            "Set health.known_blob to a smaller blob, or pass one with --blob ID.",
        )
    } else if with_result(ReadResult::Mismatch).next().is_some() {
        subject.fail(
            format!("{node} received no bytes that match blob ID {blob}"),
            "Check walrus.n_shards on the edge (1000 on mainnet and testnet), and that no proxy \
             rewrites the aggregators' responses.",
        )
    } else if with_result(ReadResult::NotFound).next().is_some() {
        subject.fail(
            format!("no aggregator that {node} reaches has blob {blob}"),
            "Check that the aggregators belong to the network in walrus.network. If the blob has \
             expired, set health.known_blob to another one, or pass --blob ID.",
        )
    } else {
        let example = probes.first().map(|it| format!(" ({}: {})", it.name, it.error));
        subject.fail(
            format!(
                "no aggregator is reachable and working from {node}{}",
                example.unwrap_or_default()
            ),
            "For connection errors, check the edge's DNS and egress rules. \
             For error responses, check the aggregators or add others: wcdn origins list",
        )
    }
}

/// Checks each aggregator across all regions.
pub(super) fn check_each_aggregator(regions: &[TestedEdge]) -> Vec<Check> {
    let mut by_name = BTreeMap::<_, Vec<_>>::new();
    for edge in regions {
        for probe in &edge.result.aggregators {
            by_name
                .entry(probe.name.as_str())
                .or_default()
                .push((&edge.registration.region, probe));
        }
    }
    by_name.into_iter().map(|(name, probes)| check_aggregator(name, &probes)).collect()
}

/// One unavailable aggregator is only a warning, because edges fail over to the others.
fn check_aggregator(name: &str, probes: &[(&Region, &AggregatorProbe)]) -> Check {
    let subject = CheckBuilder::new("aggregator", name);
    let with_result = |result| probes.iter().filter(move |(_, probe)| probe.result() == result);
    let regions = |result| format_name_list(with_result(result).map(|(region, _)| region));
    let is_ejected = probes.iter().all(|(_, probe)| probe.ejected);
    if with_result(ReadResult::Mismatch).next().is_some() {
        let regions = regions(ReadResult::Mismatch);
        let message = format!("returned bytes that do not match the blob ID, in {regions}");
        return match is_ejected {
            true => subject
                .warn(message, "The aggregator is already ejected. Remove it if this persists."),
            false => subject.fail(message, format!("Run: wcdn origins eject {name}")),
        };
    }
    if let Some((_, probe)) = with_result(ReadResult::Failed).next() {
        return subject.warn(
            format!("unavailable from {}: {}", regions(ReadResult::Failed), probe.error),
            format!("Check its URL and history with: wcdn origins show {name}"),
        );
    }
    if with_result(ReadResult::NotFound).next().is_some() {
        return subject.warn(
            format!("does not have the blob (404 in {})", regions(ReadResult::NotFound)),
            "Check that the aggregator belongs to the network in walrus.network.",
        );
    }
    if is_ejected {
        return subject.warn(
            "responds correctly, but is ejected",
            format!("To see the reason, run: wcdn origins show {name}"),
        );
    }
    let in_all_regions = |feature: fn(&AggregatorProbe) -> Option<bool>| {
        probes.iter().filter_map(|(_, probe)| feature(probe)).reduce(|all, one| all && one)
    };
    match (in_all_regions(|probe| probe.byte_range), in_all_regions(|probe| probe.range_header)) {
        (Some(true), Some(true)) => subject.pass("supports /byte-range and the Range header"),
        (Some(true), _) => {
            subject.pass("supports /byte-range; ignores the Range header, as caching proxies do")
        }
        (Some(false), Some(true)) => subject.pass("supports the Range header, but not /byte-range"),
        (Some(false), _) => subject.warn(
            "supports neither /byte-range nor the Range header, so every partial read fetches the \
             whole blob",
            "Upgrade the aggregator, or add one that supports /byte-range.",
        ),
        (None, _) => subject.pass("reachable; range support was not tested"),
    }
}
