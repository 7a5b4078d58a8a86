//! Whose folder it is, and how often it was opened: `node` = the node's name, a space, and the number
//! of its latest start.
//!
//! A process locks that file until it has caught up with the log. During a handover, the previous process confirms
//! nothing while the file is locked, because the new one has read the journal and may serve without a control plane.

use std::{
    fs::{File, TryLockError},
    io::{self, ErrorKind},
    path::Path,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use tokio::{task::spawn_blocking, time::sleep};
use wcdn_types::NodeId;

use crate::state_file::{overwrite, read, replace};

const OWNER: &str = "node";

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const POLLS_BEFORE_WARNING: u64 = 100;

/// Returns the number of a new start: the time in nanoseconds, or one more than the latest if the clock was set back.
///
/// # Errors
/// When it is another node's, or the disk's.
pub(super) fn next_incarnation(dir: &Path, node: &NodeId) -> io::Result<u64> {
    Ok(by_clock().max(latest_incarnation(dir, node)?.saturating_add(1)))
}

/// Records a start, and locks the file until the result is dropped.
pub(super) fn claim(dir: &Path, node: &NodeId, incarnation: u64) -> io::Result<File> {
    replace(dir, OWNER, format!("{node} {incarnation}\n").as_bytes())?;
    let file = File::options().append(true).open(dir.join(OWNER))?;
    file.lock()?;
    Ok(file)
}

/// Locks the previous start's file, for a process whose [`claim`] failed. It does not wait, because the previous
/// process may still hold the lock.
pub(super) fn lock_existing(dir: &Path) -> Option<File> {
    File::open(dir.join(OWNER)).ok().filter(|file| file.try_lock().is_ok())
}

/// Records a start whose [`claim`] failed, unless a later one is recorded. A new file would hide the lock on this one.
pub(super) fn claim_late(dir: &Path, node: &NodeId, incarnation: u64) -> io::Result<()> {
    if latest_incarnation(dir, node)? >= incarnation {
        return Ok(());
    }
    overwrite(dir, OWNER, format!("{node} {incarnation}\n").as_bytes())
}

fn latest_incarnation(dir: &Path, node: &NodeId) -> io::Result<u64> {
    match parse(&read(&dir.join(OWNER))?) {
        Some((owner, _)) if owner != node.as_str() => {
            let dir = dir.display();
            let text = format!(
                "{dir} belongs to node {owner}, but this node is {node}; each node needs its own state directory"
            );
            Err(io::Error::new(ErrorKind::InvalidInput, text))
        }
        Some((_, latest)) => Ok(latest),
        None => Ok(0),
    }
}

/// Waits while another process holds the lock. `holds_lock` is whether this one has not released its own yet.
pub(super) async fn wait_for_successor(dir: &Path, incarnation: u64, holds_lock: bool) {
    for polls in 0..u64::MAX {
        let dir = dir.to_owned();
        let is_locked =
            spawn_blocking(move || is_locked_by_successor(&dir, incarnation, holds_lock));
        if !is_locked.await.unwrap_or_default() {
            return;
        }
        if polls == POLLS_BEFORE_WARNING {
            tracing::warn!(
                "a newer process uses node.state_dir, but has not reached a control plane; changes are not confirmed until it does, or is stopped"
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn is_locked_by_successor(dir: &Path, incarnation: u64, holds_lock: bool) -> bool {
    let Ok(file) = File::open(dir.join(OWNER)) else { return false };
    let is_later = |text: String| parse(text.as_bytes()).is_some_and(|it| it.1 > incarnation);
    // A successor on a full volume may hold the lock without having written its number.
    matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock))
        && (!holds_lock || io::read_to_string(&file).is_ok_and(is_later))
}

/// The number of a start of a node that keeps nothing.
pub(crate) fn by_clock() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_nanos()).unwrap_or(u64::MAX)
}

fn parse(text: &[u8]) -> Option<(&str, u64)> {
    let (node, number) = std::str::from_utf8(text).ok()?.trim_end().split_once(' ')?;
    Some((node, number.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn start(dir: &Path, node: &NodeId) -> io::Result<u64> {
        let incarnation = next_incarnation(dir, node)?;
        claim(dir, node, incarnation).map(|_lock| incarnation)
    }

    #[test]
    fn a_successor_that_cannot_write_is_noticed_by_its_lock() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path();
        let node: NodeId = "edge-1".parse().unwrap();
        replace(dir, OWNER, b"edge-1 7\n").unwrap();
        let _lock = lock_existing(dir).unwrap();
        assert!(is_locked_by_successor(dir, 7, false));
        claim_late(dir, &node, 8).unwrap();
        claim_late(dir, &node, 7).unwrap();
        assert!(is_locked_by_successor(dir, 7, true));
        assert!(!is_locked_by_successor(dir, 8, true));
    }

    #[test]
    fn each_start_has_a_larger_number_even_if_the_clock_was_set_back() {
        let home = tempfile::tempdir().unwrap();
        let node: NodeId = "edge-1".parse().unwrap();
        let first = start(home.path(), &node).unwrap();
        assert!(start(home.path(), &node).unwrap() > first);
        let ahead = by_clock() + (1 << 60);
        replace(home.path(), OWNER, format!("edge-1 {ahead}\n").as_bytes()).unwrap();
        assert_eq!(start(home.path(), &node).unwrap(), ahead + 1);
    }

    #[test]
    fn a_folder_of_another_node_is_refused() {
        let home = tempfile::tempdir().unwrap();
        start(home.path(), &"edge-1".parse().unwrap()).unwrap();
        let refused = start(home.path(), &"edge-2".parse().unwrap()).unwrap_err().to_string();
        assert!(refused.contains("edge-1") && refused.contains("edge-2"), "{refused}");
        assert!(start(home.path(), &"edge-1".parse().unwrap()).is_ok());
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_reader_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let _parsed = parse(&bytes).is_some();
        }
    }
}
