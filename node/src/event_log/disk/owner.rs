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

use super::{read, replace};

const OWNER: &str = "node";

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const POLLS_BEFORE_WARNING: u64 = 100;

/// Takes the folder for this node. The number of this start: the time, in nanoseconds, or one more
/// than the latest, should the clock have been set back.
///
/// # Errors
/// When it is another node's, or the disk's.
pub(super) fn claim(dir: &Path, node: &NodeId) -> io::Result<u64> {
    let text = read(&dir.join(OWNER))?;
    let latest = match parse(&text) {
        Some((owner, _)) if owner != node.as_str() => {
            let (dir, problem) = (dir.display(), ErrorKind::InvalidInput);
            let text = format!(
                "{dir} belongs to node {owner}, but this node is {node}; each node needs its own state directory"
            );
            return Err(io::Error::new(problem, text));
        }
        Some((_, latest)) => latest,
        None => 0,
    };
    let incarnation = by_clock().max(latest.saturating_add(1));
    replace(dir, OWNER, format!("{node} {incarnation}\n").as_bytes())?;
    Ok(incarnation)
}

/// Locks the file that [`claim`] wrote, until the result is dropped.
pub(super) fn lock(dir: &Path) -> io::Result<File> {
    let file = File::options().append(true).open(dir.join(OWNER))?;
    file.lock()?;
    Ok(file)
}

/// Waits while a process that started after `incarnation` holds the [`lock`].
pub(super) async fn wait_for_successor(dir: &Path, incarnation: u64) {
    for polls in 0..u64::MAX {
        let dir = dir.to_owned();
        let is_locked = spawn_blocking(move || is_locked_by_successor(&dir, incarnation));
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

fn is_locked_by_successor(dir: &Path, incarnation: u64) -> bool {
    let Ok(file) = File::open(dir.join(OWNER)) else { return false };
    let is_later = |text: String| parse(text.as_bytes()).is_some_and(|it| it.1 > incarnation);
    matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock))
        && io::read_to_string(&file).is_ok_and(is_later)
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

    #[test]
    fn each_start_has_a_larger_number_even_if_the_clock_was_set_back() {
        let home = tempfile::tempdir().unwrap();
        let node: NodeId = "edge-1".parse().unwrap();
        let first = claim(home.path(), &node).unwrap();
        assert!(claim(home.path(), &node).unwrap() > first);
        let ahead = by_clock() + (1 << 60);
        replace(home.path(), OWNER, format!("edge-1 {ahead}\n").as_bytes()).unwrap();
        assert_eq!(claim(home.path(), &node).unwrap(), ahead + 1);
    }

    #[test]
    fn a_folder_of_another_node_is_refused() {
        let home = tempfile::tempdir().unwrap();
        claim(home.path(), &"edge-1".parse().unwrap()).unwrap();
        let refused = claim(home.path(), &"edge-2".parse().unwrap()).unwrap_err().to_string();
        assert!(refused.contains("edge-1") && refused.contains("edge-2"), "{refused}");
        assert!(claim(home.path(), &"edge-1".parse().unwrap()).is_ok());
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_reader_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let _parsed = parse(&bytes).is_some();
        }
    }
}
