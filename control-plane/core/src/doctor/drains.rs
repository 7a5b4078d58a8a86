//! Warns about drained regions, because a drain does not expire.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::Store;

use super::check::CheckBuilder;

pub(super) async fn check(store: &Store) -> Vec<Check> {
    let states = match store.in_time(store.region_drains()).await {
        Ok(states) => states,
        Err(error) => return vec![CheckBuilder::new("drain", "").database_error(&error)],
    };
    let drained = states.iter().filter(|(_, state)| state.drain.is_some());
    let warnings = drained.map(|(region, _)| {
        CheckBuilder::new("drain", region).warn(
            "the region is drained, so it fails its DNS health check",
            format!("When it should receive viewers, run `wcdn regions resume {region}`."),
        )
    });
    warnings.collect()
}
