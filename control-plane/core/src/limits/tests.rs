use std::{
    path::Path,
    process::{Child, Command, Stdio},
    sync::{Arc, mpsc},
    time::SystemTime,
};

use proptest::prelude::*;
use tokio::time::{advance, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::*;

fn limits(anonymous: u32, key: u32, replicas: u32) -> config::Limits {
    config::Limits {
        anonymous_per_minute: anonymous,
        key_per_minute: key,
        replicas,
        ..config::Limits::default()
    }
}

fn key(n: u8) -> KeyId {
    format!("000000000{n}").parse().unwrap()
}

fn passes(decision: &Option<Decision>) -> bool {
    decision.as_ref().is_none_or(|it| it.wait.is_none())
}

#[tokio::test(start_paused = true)]
async fn default_limits_are_100_per_address_and_1000_per_key_unless_overridden() {
    let limiter = Limiter::new(&config::Limits::default(), &Credentials::default()).unwrap();
    let address = "192.0.2.1".parse().ok();
    for left in (0..100).rev() {
        assert_eq!(limiter.anonymous(address).await.unwrap().left, left);
    }
    let refused = limiter.anonymous(address).await.unwrap();
    assert_eq!(refused.wait, Some(Duration::from_millis(600)));
    let mut headers = http::HeaderMap::new();
    refused.tell(&mut headers);
    assert_eq!(headers["ratelimit-policy"], "\"anonymous\";q=100;w=60");
    assert_eq!(headers["ratelimit"], "\"anonymous\";r=0;t=1");
    assert_eq!(headers["retry-after"], "1");
    assert!(passes(&limiter.anonymous("192.0.2.2".parse().ok()).await), "others are others");
    advance(Duration::from_millis(600)).await;
    assert!(passes(&limiter.anonymous(address).await));
    for _ in 0..1_000 {
        assert!(passes(&limiter.key(&key(1), 0).await));
    }
    assert!(!passes(&limiter.key(&key(1), 0).await));
    for n in 0..7 {
        assert_eq!(passes(&limiter.key(&key(2), 5).await), n < 5, "{n}");
    }
}

#[tokio::test(start_paused = true)]
async fn ipv6_network_shares_one_budget_and_zero_disables_the_limit() {
    let limiter = Limiter::new(&limits(2, 0, 1), &Credentials::default()).unwrap();
    for (address, expected) in [
        ("2001:db8::1", true),
        ("2001:db8::2", true),
        ("2001:db8::3", false),
        ("2001:db8:0:1::", true),
    ] {
        assert_eq!(passes(&limiter.anonymous(address.parse().ok()).await), expected, "{address}");
    }
    for _ in 0..10_000 {
        assert_eq!(limiter.key(&key(1), 0).await, None);
    }
    assert_eq!(limiter.anonymous(None).await, None);
}

#[tokio::test(start_paused = true)]
async fn control_planes_without_shared_counters_split_the_limit_evenly() {
    let limiter = Limiter::new(&limits(100, 1_000, 4), &Credentials::default()).unwrap();
    let mut passed = 0;
    while passes(&limiter.key(&key(1), 0).await) {
        passed += 1;
    }
    assert_eq!(passed, 250);
}

#[tokio::test(start_paused = true)]
async fn invalid_key_attempts_are_throttled() {
    let limiter = Limiter::new(&config::Limits::default(), &Credentials::default()).unwrap();
    let (address, other) = ("192.0.2.1".parse().ok(), "192.0.2.2".parse().ok());
    for _ in 0..10 {
        let _paid = limiter.attempt(address).unwrap();
    }
    assert_eq!(limiter.attempt(address).unwrap_err(), Duration::from_secs(6));
    limiter.attempt(other).unwrap();
    limiter.attempt(None).unwrap();
    advance(Duration::from_secs(6)).await;
    for _ in 0..10 {
        limiter.attempt(address).unwrap().refund();
    }
    let _paid = limiter.attempt(address).unwrap();
    assert!(limiter.attempt(address).is_err());
}

proptest! {
    #[test]
    fn allowed_requests_never_exceed_the_burst_plus_the_refill(
        quota in 1u32..500,
        pauses in prop::collection::vec(0u64..2_000, 1..300),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .unwrap();
        runtime.block_on(async {
            let limiter = Limiter::new(&limits(0, quota, 1), &Credentials::default()).unwrap();
            let mut passed = Vec::new();
            let begin = Instant::now();
            for pause in pauses {
                advance(Duration::from_millis(pause)).await;
                let decision = limiter.key(&key(1), 0).await.unwrap();
                prop_assert!(decision.left < quota.into());
                if decision.wait.is_none() {
                    passed.push((Instant::now() - begin).as_secs_f64());
                }
            }
            for (n, from) in passed.iter().enumerate() {
                let within = passed[n..].iter().filter(|at| **at <= from + 60.0).count();
                prop_assert!(within <= 2 * quota as usize);
            }
            Ok(())
        })?;
    }
}

/// A `redis-server` on a socket; it ends when this is dropped.
struct Redis(Child);

impl Redis {
    fn start(folder: &Path) -> Self {
        let mut command = Command::new("redis-server");
        command.args(["--save", "", "--appendonly", "no", "--port", "0", "--unixsocket"]);
        command.arg(folder.join("redis.sock")).arg("--dir").arg(folder);
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        Self(child.expect("redis-server is installed: scripts/install fleet"))
    }

    fn signal(&self, signal: &str) {
        let pid = self.0.id().to_string();
        assert!(Command::new("kill").args([signal, &pid]).status().unwrap().success());
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// A limiter that counts there.
fn counting(folder: &Path, quota: u32) -> Arc<Limiter> {
    let url = format!("redis+unix://{}", folder.join("redis.sock").display());
    let limits = config::Limits { redis_url: Some(url), ..limits(quota, quota, 2) };
    let limiter = Arc::new(Limiter::new(&limits, &Credentials::default()).unwrap());
    let kept = Arc::clone(&limiter);
    let connecting = async move { kept.keep_connected(CancellationToken::new()).await };
    drop(tokio_util::task::TaskTracker::new().spawn(connecting));
    limiter
}

async fn is_up(limiter: &Limiter, expected: bool) {
    let waiting = async {
        while limiter.shared.as_ref().unwrap().is_up() != expected {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(Duration::from_secs(20), waiting).await.expect("it comes, or is missed");
}

/// Stops tokio's clock while the guard lives, for at most a minute, so that requests to Redis cannot time out.
fn freeze_clock() -> mpsc::Sender<()> {
    tokio::time::pause();
    let (guard, released) = mpsc::channel();
    // A paused clock does not auto-advance while a blocking task runs.
    drop(tokio::task::spawn_blocking(move || released.recv_timeout(Duration::from_secs(60))));
    guard
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn control_planes_sharing_redis_enforce_one_limit() {
    let folder = tempfile::tempdir().unwrap();
    let _redis = Redis::start(folder.path());
    let (one, other) = (counting(folder.path(), 60), counting(folder.path(), 60));
    is_up(&one, true).await;
    is_up(&other, true).await;
    let mut passed = 0;
    let _frozen = freeze_clock();
    // Redis refills the budget by the system clock.
    let begin = SystemTime::now();
    for n in 0..200 {
        let limiter = if n % 2 == 0 { &one } else { &other };
        passed += u64::from(passes(&limiter.key(&key(1), 0).await));
    }
    let earned = begin.elapsed().unwrap().as_secs() + 1;
    assert!((60..=60 + earned).contains(&passed), "{passed} of 60 and {earned}");
    assert!(passes(&one.anonymous("192.0.2.1".parse().ok()).await));
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn redis_outage_costs_one_timeout_and_falls_back_to_local_limits() {
    let folder = tempfile::tempdir().unwrap();
    let redis = Redis::start(folder.path());
    let limiter = counting(folder.path(), 100);
    is_up(&limiter, true).await;
    redis.signal("-STOP");
    tokio::time::pause();
    let begin = tokio::time::Instant::now();
    assert!(passes(&limiter.key(&key(1), 0).await), "it is counted here");
    assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());
    is_up(&limiter, false).await;
    let mut passed = 1;
    while passes(&limiter.key(&key(1), 0).await) {
        passed += 1;
    }
    assert!((50..60).contains(&passed), "{passed}: a half, and what is earned meanwhile");
    tokio::time::resume();
    redis.signal("-CONT");
    is_up(&limiter, true).await;
    drop(redis);
    limiter.key(&key(2), 0).await;
    is_up(&limiter, false).await;
    let _again = Redis::start(folder.path());
    is_up(&limiter, true).await;
    assert!(passes(&limiter.key(&key(3), 0).await));
}

#[tokio::test]
#[ignore = "needs Redis"]
async fn corrupt_redis_entry_affects_only_its_own_budget() {
    let folder = tempfile::tempdir().unwrap();
    let _redis = Redis::start(folder.path());
    let limiter = counting(folder.path(), 60);
    is_up(&limiter, true).await;
    let url = format!("redis+unix://{}", folder.path().join("redis.sock").display());
    let mut client = redis::Client::open(url).unwrap().get_connection().unwrap();
    let place = |n: u8| format!("wcdn:limit:{{key-{}}}", key(n));
    redis::cmd("RPUSH").arg(place(1)).arg("x").exec(&mut client).unwrap();
    redis::cmd("SET").arg(place(2)).arg("x").exec(&mut client).unwrap();
    redis::cmd("SET").arg(place(3)).arg("99999999999999999").exec(&mut client).unwrap();
    let _frozen = freeze_clock();
    for n in [1, 2] {
        assert_eq!(limiter.key(&key(n), 0).await.unwrap().left, 59);
    }
    let wait = limiter.key(&key(3), 0).await.unwrap().wait.unwrap();
    assert!(wait <= Duration::from_secs(1), "{wait:?}");
    is_up(&limiter, true).await;
}

#[tokio::test(start_paused = true)]
async fn uploads_have_a_larger_budget_unless_the_key_has_its_own_limit() {
    let limiter = Limiter::new(&limits(0, 1, 1), &Credentials::default()).unwrap();
    for (id, own, uploads, has_requests_left) in [(key(1), 0, 20, true), (key(2), 2, 2, false)] {
        for n in 0..=uploads {
            assert_eq!(passes(&limiter.charge(Budget::Upload, &id, own).await), n < uploads);
        }
        assert_eq!(passes(&limiter.charge(Budget::Api, &id, own).await), has_requests_left);
    }
}
