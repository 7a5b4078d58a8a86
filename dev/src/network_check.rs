//! Checks before startup that a public Walrus network is reachable.

use std::time::Duration;

use anyhow::bail;
use futures_util::{StreamExt, stream};
use tokio::time::timeout;
use wcdn_walrus::{Aggregator, HttpClient, HttpOptions, Network};

/// Timeout for one aggregator's status request.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Number of aggregators probed concurrently.
const PROBE_CONCURRENCY: usize = 16;

/// Returns as soon as one aggregator responds.
///
/// # Errors
/// Fails if none responds. The message includes one example cause and the next step.
pub async fn require_reachable_aggregator(network: Network) -> anyhow::Result<()> {
    let http = HttpClient::new(HttpOptions::default());
    let operators = network.aggregators();
    let count = operators.len();
    let mut results = stream::iter(operators)
        .map(|operator| {
            let aggregator = Aggregator::new(http.clone(), operator.url.clone());
            async move {
                match timeout(PROBE_TIMEOUT, aggregator.status()).await {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(error)) => Err((operator.url, format_error_chain(&error))),
                    Err(_) => Err((operator.url, format!("no response within {PROBE_TIMEOUT:?}"))),
                }
            }
        })
        .buffer_unordered(PROBE_CONCURRENCY);
    let mut example = None;
    while let Some(result) = results.next().await {
        match result {
            Ok(()) => return Ok(()),
            Err(failure) => example = Some(failure),
        }
    }
    let (url, cause) =
        example.map_or_else(Default::default, |(url, cause)| (url.to_string(), cause));
    bail!(
        "none of the {count} {network} aggregators can be reached (for example, {url}: {cause}); check the \
         internet connection, or omit --network and WCDN_NETWORK to use the local Walrus simulator"
    )
}

#[doc(hidden)]
#[deprecated(note = "renamed to `require_reachable_aggregator`")]
pub async fn any_aggregator(network: Network) -> anyhow::Result<()> {
    require_reachable_aggregator(network).await
}

fn format_error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
