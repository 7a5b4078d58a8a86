//! Tests of node selection and failover. The requests are closures, so nothing connects.

use std::collections::VecDeque;

use wcdn_config::WalrusNetwork;
use wcdn_walrus::sites::ServiceInfo;

use super::*;

const NOW_MS: u64 = 1_000_000;

fn config(network: WalrusNetwork, nodes: u16) -> Config {
    let mut config = Config::default();
    config.walrus.network = network;
    config.walrus_sites.full_nodes = Vec::from_iter((0..nodes).map(|index| SuiFullNode {
        url: format!("http://node-{index}.invalid").parse().unwrap(),
        headers_file: None,
        requests_per_second: 2,
    }));
    config
}

fn local_pool(nodes: u16) -> FullNodePool {
    FullNodePool::new(&config(WalrusNetwork::Local, nodes)).unwrap()
}

fn down() -> SuiError {
    SuiError::Unavailable("connection refused".to_owned())
}

fn pass_check(pool: &FullNodePool, index: usize, chain: &str, checkpoint: u64, age_ms: u64) {
    let timestamp_ms = Some(NOW_MS - age_ms);
    let info = ServiceInfo { chain: chain.to_owned(), checkpoint, timestamp_ms };
    pool.update(index, |state| state.record_check(&Ok(info), Instant::now(), NOW_MS));
}

fn selected(pool: &FullNodePool) -> Option<usize> {
    health::select(&pool.0.states.lock(), &[], Instant::now())
}

fn healths(pool: &FullNodePool) -> Vec<Health> {
    pool.statuses().into_iter().map(|status| status.health).collect()
}

/// Makes a call whose attempts fail with `errors` in turn and then succeed. Returns the number of failed attempts.
async fn call(pool: &FullNodePool, errors: Vec<SuiError>) -> Result<usize, PoolError> {
    let (count, errors) = (errors.len(), Mutex::new(VecDeque::from(errors)));
    let request = |_| {
        let error = errors.lock().pop_front();
        std::future::ready(error.map_or(Ok(Observed { value: count, checkpoint: None }), Err))
    };
    pool.call(Priority::Sync, request).await.map(|response| response.value)
}

#[tokio::test(start_paused = true)]
async fn a_call_fails_over_and_returns_to_the_first_node_after_it_recovers() {
    let pool = local_pool(2);
    assert_eq!(call(&pool, vec![down()]).await, Ok(1));
    assert_eq!(healths(&pool), [Health::Failing(down().to_string()), Health::Healthy]);
    pass_check(&pool, 0, "local", 7, 0);
    assert_eq!(selected(&pool), Some(1), "a passed health check does not prove that calls work");
    tokio::time::advance(Duration::from_secs(30)).await;
    assert_eq!(selected(&pool), Some(0));
}

#[tokio::test(start_paused = true)]
async fn a_call_that_hangs_fails_over_after_the_timeout() {
    let (pool, start) = (local_pool(2), Instant::now());
    let request = |_| async move {
        if start.elapsed().is_zero() {
            std::future::pending::<()>().await;
        }
        Ok(Observed { value: start.elapsed(), checkpoint: None })
    };
    assert_eq!(pool.call(Priority::Sync, request).await.unwrap().value, CALL_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn the_only_node_is_retried_with_a_growing_backoff() {
    for (error, expected) in [
        (down as fn() -> SuiError, [0, 250, 500, 1_000, 2_000]),
        (|| SuiError::RateLimited, [0, 1_000, 2_000, 4_000, 8_000]),
    ] {
        let pool = local_pool(1);
        for expected_ms in expected {
            let start = Instant::now();
            assert!(call(&pool, vec![error()]).await.is_err());
            assert_eq!(start.elapsed().as_millis(), expected_ms);
            assert!(!pool.admit_discovery());
        }
        pass_check(&pool, 0, "local", 7, 0);
        assert!(pool.admit_discovery());
    }
}

#[tokio::test(start_paused = true)]
async fn calls_in_flight_neither_extend_nor_end_a_backoff() {
    let sent_at = Instant::now();
    let (mut state, now) = (NodeState::new(None), sent_at + Duration::from_millis(50));
    for error in [Some(&SuiError::RateLimited), Some(&SuiError::RateLimited), None] {
        state.record_call(error, sent_at, now);
        assert_eq!(state.backoff(now), Duration::from_secs(1));
    }
}

#[tokio::test(start_paused = true)]
async fn errors_that_depend_on_the_request_leave_the_node_healthy() {
    let pool = local_pool(2);
    assert_eq!(call(&pool, vec![SuiError::Unimplemented]).await, Ok(1));
    assert_eq!(call(&pool, vec![SuiError::Malformed("bad".to_owned())]).await, Ok(1));
    let error = call(&pool, vec![SuiError::InvalidRequest("bad".to_owned())]).await.unwrap_err();
    assert!(error.to_string().contains("http://node-0.invalid: "), "{error}");
    assert_eq!(healths(&pool), [Health::Healthy, Health::Healthy]);
}

#[tokio::test(start_paused = true)]
async fn a_node_is_never_used_before_its_chain_is_verified() {
    let pool = FullNodePool::new(&config(WalrusNetwork::Mainnet, 2)).unwrap();
    assert_eq!(selected(&pool), None);
    pass_check(&pool, 0, "testnet", 9_000, 0);
    pass_check(&pool, 1, "mainnet", 10, 0);
    assert_eq!(healths(&pool), [Health::WrongChain("testnet".to_owned()), Health::Healthy]);
    assert!(call(&pool, vec![down()]).await.is_err(), "there is no node to fail over to");
    pass_check(&pool, 1, "testnet", 10, 0);
    let error = call(&pool, Vec::new()).await.unwrap_err().to_string();
    assert!(error.contains("it follows the chain \"testnet\""), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_lagging_node_is_used_only_if_no_other_responds() {
    let pool = local_pool(3);
    pass_check(&pool, 0, "local", 1_000, 61_000);
    pass_check(&pool, 1, "local", 799, 0);
    pass_check(&pool, 2, "local", 1_000, 60_000);
    let behind_clock = Health::BehindClock(Duration::from_secs(61));
    assert_eq!(healths(&pool), [behind_clock, Health::BehindPeers(201), Health::Healthy]);
    assert_eq!(selected(&pool), Some(2));
    assert_eq!(call(&pool, vec![down(), down()]).await, Ok(2));
    assert_eq!(selected(&pool), Some(0));
}

#[tokio::test(start_paused = true)]
async fn a_failing_node_is_checked_sooner_and_a_rate_limited_one_after_its_backoff() {
    let now = Instant::now();
    let due_after_secs = |errors: Vec<SuiError>| {
        let mut state = NodeState::new(None);
        errors.into_iter().for_each(|error| state.record_check(&Err(error), now, NOW_MS));
        (0..).find(|secs| state.is_check_due(now, now + Duration::from_secs(*secs)))
    };
    assert_eq!(due_after_secs(Vec::new()), Some(15));
    assert_eq!(due_after_secs((0..9).map(|_| down()).collect()), Some(2));
    assert_eq!(due_after_secs((0..9).map(|_| SuiError::RateLimited).collect()), Some(30));
}

#[tokio::test(start_paused = true)]
async fn a_call_waits_for_a_token_once_the_burst_is_used() {
    let (pool, start) = (local_pool(1), Instant::now());
    for _ in 0..32 {
        assert_eq!(call(&pool, Vec::new()).await, Ok(0));
    }
    assert_eq!(start.elapsed(), Duration::from_secs(1));
    let mut registry = Registry::default();
    pool.register(&mut registry);
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
    assert!(text.contains("sui_calls_total{outcome=\"ok\"} 32\n"), "{text}");
    assert!(text.contains("sui_healthy_nodes 1\n"), "{text}");
}

#[tokio::test]
async fn header_values_appear_neither_in_errors_nor_in_debug_output() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut config = config(WalrusNetwork::Local, 1);
    config.walrus_sites.full_nodes[0].headers_file = Some(file.path().to_owned());
    std::fs::write(file.path(), "hunter2").unwrap();
    let problems = FullNodePool::new(&config).unwrap_err().to_string();
    assert!(problems.starts_with("walrus_sites.full_nodes cannot be used"), "{problems}");
    std::fs::write(file.path(), "x-token: hunter2").unwrap();
    let pool = FullNodePool::new(&config).unwrap();
    assert!(!format!("{problems} {pool:?}").contains("hunter2"));
}

#[tokio::test(start_paused = true)]
async fn a_response_without_a_checkpoint_gets_the_last_known_height_of_its_node() {
    let pool = local_pool(2);
    let observe = async |checkpoint| {
        let request = |_| std::future::ready(Ok(Observed { value: (), checkpoint }));
        pool.call(Priority::Sync, request).await.unwrap().checkpoint
    };
    pass_check(&pool, 0, "local", 100, 0);
    pass_check(&pool, 1, "local", 50, 0);
    assert_eq!(observe(None).await, Some(100));
    assert_eq!(observe(Some(110)).await, Some(110));
    assert_eq!(observe(Some(90)).await, Some(90));
    assert_eq!(observe(None).await, Some(110));
    assert_eq!(call(&pool, vec![down()]).await, Ok(1));
    assert_eq!(observe(None).await, Some(50));
}

#[tokio::test(start_paused = true)]
async fn a_call_is_repeated_until_a_replica_has_reached_the_checkpoint() {
    let pool = local_pool(1);
    let observe = async |heights: &[u64]| {
        let heights = Mutex::new(heights.iter().copied().cycle());
        let request =
            |_| std::future::ready(Ok(Observed { value: (), checkpoint: heights.lock().next() }));
        pool.call_since(Priority::Sync, Some(100), request).await.map(|it| it.checkpoint)
    };
    let started = Instant::now();
    assert_eq!(observe(&[5, 99, 100]).await, Ok(Some(100)));
    assert!(started.elapsed().is_zero(), "the other replicas are tried before the first wait");
    assert_eq!(observe(&[[5; 20].as_slice(), &[100]].concat()).await, Ok(Some(100)));
    let error = observe(&[5, 99]).await.unwrap_err().to_string();
    assert!(error.contains("older than checkpoint 100"), "{error}");
    assert_eq!((pool.known_checkpoint(), healths(&pool)), (Some(100), vec![Health::Healthy]));
}

#[tokio::test]
async fn a_health_check_reports_the_most_advanced_replica_that_it_reaches() {
    let best = async |known, replicas: &[(u64, u64)]| {
        let replicas = Mutex::new(replicas.iter().copied());
        let probe = || {
            let (checkpoint, age_ms) = replicas.lock().next().expect("no further probe is needed");
            let timestamp_ms = Some(now_ms() - age_ms);
            std::future::ready(Some(Ok(ServiceInfo {
                chain: String::new(),
                checkpoint,
                timestamp_ms,
            })))
        };
        replicas::best_probe(known, probe).await.unwrap().unwrap().checkpoint
    };
    assert_eq!(best(Some(100), &[(100, 0)]).await, 100);
    assert_eq!(best(None, &[(5, 300_000), (100, 0)]).await, 100);
    assert_eq!(best(Some(100), &[(98, 0), (99, 0), (5, 0), (97, 0)]).await, 99);
}
