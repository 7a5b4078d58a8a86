//! Fair shares: tenant B's latency while tenant A saturates each shared resource, and the cost of listing large deploys.

mod held;
mod listing;
mod network;
mod queued;
mod tenant;
mod timings;

use std::panic::AssertUnwindSafe;

use anyhow::anyhow;
use futures_util::{FutureExt as _, future::LocalBoxFuture};
use tokio::runtime::Builder;

use self::{network::Network, timings::Timings};
use crate::figures::Figures;

/// Tenant B's measurement. A load awaits it once the resource is saturated.
type Measurement<'a> = LocalBoxFuture<'a, Timings>;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let network = runtime.block_on(Box::pin(Network::start()))?;
    let figures = runtime.block_on(Box::pin(compare(&network, if is_quick { 1 } else { 7 })));
    runtime.block_on(network.stop());
    figures
}

async fn compare(network: &Network, rounds: usize) -> anyhow::Result<Vec<Figures>> {
    let large = Box::pin(listing::deploy_sites(&network.tenant_a)).await;
    let mut tables = vec![listing::measure(&network.tenant_a).await?];

    // The warm-up opens the connections and creates the ACME account.
    Box::pin(Timings::measure(network, 1)).await.require_success()?;
    let measurement = || Timings::measure(network, rounds).boxed_local();
    let idle = measurement().await.require_success()?;
    let loads = [
        ("the spool", held::spool(network, measurement()).boxed_local()),
        ("upload slots", held::upload_slots(network, measurement()).boxed_local()),
        ("publishing", queued::publishing(network, measurement()).boxed_local()),
        ("database reads", queued::database_reads(network, &large, measurement()).boxed_local()),
        ("certificate checks", held::certificate_checks(network, measurement()).boxed_local()),
        ("manifest loads", queued::manifest_loads(network, &large, measurement()).boxed_local()),
        ("compression", queued::compression(network, measurement()).boxed_local()),
    ];
    for (resource, load) in loads {
        let title = format!("fairness: while another tenant saturates {resource}");
        tables.push(match catch_panic(load).await.and_then(Timings::require_success) {
            Ok(loaded) => loaded.compare(&idle, title),
            Err(error) => Figures::failed(title, &error),
        });
    }
    Ok(tables)
}

/// Converts a panic to an error, because the test helpers panic on an unexpected response.
async fn catch_panic<T>(work: LocalBoxFuture<'_, anyhow::Result<T>>) -> anyhow::Result<T> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|panic| {
        Err(anyhow!("{}", panic.downcast_ref::<String>().map_or("panicked", String::as_str)))
    })
}
