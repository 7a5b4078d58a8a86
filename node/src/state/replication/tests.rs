use std::{path::Path, sync::Arc};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::*;

/// The results that a [`Fake`] returns, and the times of its pulls.
struct Script {
    pull: Result<Progress, SyncError>,
    save: Result<(), WriteError>,
    pulls: Vec<Instant>,
}

#[derive(Clone)]
struct Fake<const PULL_NEEDS_DISK: bool> {
    script: Arc<Mutex<Script>>,
    changed: Arc<Notify>,
    failures: PullFailures,
}

impl<const PULL_NEEDS_DISK: bool> Replica for Fake<PULL_NEEDS_DISK> {
    const NAME: &'static str = "fake";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::from_millis(200),
        idle_interval: Duration::from_secs(10),
        backoff: Backoff::new(Duration::from_millis(300), Duration::from_secs(2)),
        pull_needs_disk: PULL_NEEDS_DISK,
    };

    fn changed(&self) -> &Notify {
        &self.changed
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        let mut script = self.script.lock();
        script.pulls.push(Instant::now());
        script.pull.clone()
    }

    async fn save(&mut self) -> Result<(), WriteError> {
        self.script.lock().save.clone()
    }
}

impl<const PULL_NEEDS_DISK: bool> Fake<PULL_NEEDS_DISK> {
    fn new(pull: Result<Progress, SyncError>) -> Self {
        let script = Script { pull, save: Ok(()), pulls: Vec::new() };
        Self {
            script: Arc::new(Mutex::new(script)),
            changed: Arc::default(),
            failures: PullFailures::default(),
        }
    }

    /// Runs the driver until `steps` has finished.
    async fn drive(&self, health: &StorageHealth, steps: impl Future<Output = ()>) {
        tokio::select! {
            () = run(self.clone(), health.clone(), self.failures.clone()) => unreachable!(),
            () = steps => {}
        }
    }

    /// Returns the first four pauses between pulls, in milliseconds.
    async fn pauses(self, has_changes: bool) -> Vec<u128> {
        let steps = async {
            while self.script.lock().pulls.len() < 5 {
                if has_changes {
                    self.changed.notify_one();
                }
                sleep(Duration::from_millis(50)).await;
            }
        };
        self.drive(&StorageHealth::default(), steps).await;
        let script = self.script.lock();
        script.pulls.windows(2).map(|pair| (pair[1] - pair[0]).as_millis()).collect()
    }
}

fn full_disk() -> WriteError {
    WriteError::new(Path::new("/state"), &"full")
}

#[tokio::test(start_paused = true)]
async fn pulls_follow_changes_and_back_off_after_failures() {
    for (result, idle_pauses) in [
        (Ok(Progress::Current), [10_200; 4]),
        (Ok(Progress::Behind), [200; 4]),
        (Err(SyncError::Unavailable), [500, 800, 1_400, 2_200]),
        (Err(SyncError::Failed("timeout".into())), [500, 800, 1_400, 2_200]),
        (Err(full_disk().into()), [1_200, 2_200, 4_200, 8_200]),
    ] {
        let fake = || Fake::<false>::new(result.clone());
        assert_eq!(fake().pauses(false).await, idle_pauses, "{result:?}");
        assert_eq!(fake().pauses(true).await, [200; 4], "{result:?}");
    }
    let on_disk = Fake::<true>::new(Err(full_disk().into()));
    assert_eq!(on_disk.pauses(true).await, [1_000, 2_000, 4_000, 8_000]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_save_is_reported_and_retried_even_without_a_control_plane() {
    let fake = Fake::<false>::new(Err(SyncError::Unavailable));
    let health = StorageHealth::default();
    fake.script.lock().save = Err(full_disk());
    let steps = async {
        sleep(Duration::from_secs(600)).await;
        assert_eq!(health.problems(), [full_disk().to_wire(&["fake"])]);
        fake.script.lock().save = Ok(());
        sleep(Duration::from_secs(61)).await;
        assert_eq!(health.problems(), []);
    };
    fake.drive(&health, steps).await;
}

#[tokio::test(start_paused = true)]
async fn a_failed_pull_is_reported_until_a_pull_succeeds() {
    let fake = Fake::<true>::new(Err(full_disk().into()));
    let health = StorageHealth::default();
    let failed = Err(SyncError::Failed("denied".into()));
    let steps = async {
        sleep(Duration::from_millis(10)).await;
        for (pull, seconds, expected) in [
            (Err(SyncError::Unavailable), 100, (1, 0)),
            (failed.clone(), 10, (1, 0)),
            (failed, 30, (1, 1)),
            (Err(SyncError::Unavailable), 100, (1, 1)),
            (Ok(Progress::Current), 10, (0, 0)),
        ] {
            fake.script.lock().pull = pull.clone();
            sleep(Duration::from_secs(seconds)).await;
            let reported = (health.problems().len(), fake.failures.problems().len());
            assert_eq!(reported, expected, "{pull:?}");
        }
    };
    fake.drive(&health, steps).await;
}

#[test]
fn a_success_resets_the_backoff() {
    let mut pacer = Pacer::new(Fake::<false>::SCHEDULE);
    let failure = Err(SyncError::Unavailable);
    let first = pacer.pause_after(&failure).until_change;
    assert!(pacer.pause_after(&failure).until_change > first);
    pacer.pause_after(&Ok(Progress::Current));
    assert_eq!(pacer.pause_after(&failure).until_change, first);
}
