//! Hashing of an upload while it arrives, with the state kept between its requests.

use std::collections::HashMap;

use parking_lot::Mutex;

use super::{
    UploadPipeline,
    identity::{HashTask, UploadProgress},
};

/// Whether an upload is being hashed while it arrives.
#[derive(Debug)]
pub(super) enum EarlyHashState {
    /// All data so far came through this control plane. Hashing can start once the file is large enough and disk space
    /// is available.
    Possible,
    Running(HashTask),
    /// Other control planes received part of the data. If each caught up, the file would be hashed once per control
    /// plane.
    Impossible,
}

/// Hashing state of uploads between requests, by spool name. The [disk budget](super::identity) limits their number.
#[derive(Debug, Default)]
pub(super) struct PausedHashers(Mutex<HashMap<String, HashTask>>);

impl EarlyHashState {
    /// Reports how much of the spooled file `name` has arrived, starting the hashing if possible.
    pub(super) fn on_progress(
        &mut self,
        intake: &UploadPipeline,
        name: &str,
        progress: UploadProgress,
    ) {
        let shared = &intake.0;
        // A split file always catches up, because hashing all of it in the last request could take minutes.
        if matches!(self, Self::Impossible)
            && shared.config.splits(progress.length.unwrap_or(progress.written))
        {
            *self = Self::Possible;
        }
        match self {
            Self::Possible => {
                let spawned =
                    shared.hasher.spawn_hash_task(&shared.spool, name, progress, &shared.lifecycle);
                *self = spawned.map_or(Self::Possible, Self::Running);
            }
            Self::Running(hash_task) => hash_task.notify(progress),
            Self::Impossible => {}
        }
    }

    /// Takes the running hash task, if any.
    pub(super) fn take(&mut self) -> Option<HashTask> {
        match std::mem::replace(self, Self::Impossible) {
            Self::Running(hash_task) => Some(hash_task),
            Self::Possible | Self::Impossible => None,
        }
    }
}

impl PausedHashers {
    /// Keeps the task for the next request if it has seen only acknowledged bytes. Other bytes may still be replaced.
    pub(super) fn pause(&self, name: &str, hash_task: HashTask, received: u64) {
        let mut paused = self.0.lock();
        paused.retain(|_, hash_task| !hash_task.is_finished());
        if hash_task.bytes_reported() == received {
            paused.insert(name.to_owned(), hash_task);
        }
    }

    /// Returns the state with which an upload resumes at offset `received`.
    pub(super) fn resume_at(&self, name: &str, received: u64) -> EarlyHashState {
        match self.0.lock().remove(name) {
            Some(hash_task) if hash_task.can_resume_at(received) => {
                EarlyHashState::Running(hash_task)
            }
            _ if received == 0 => EarlyHashState::Possible,
            _ => EarlyHashState::Impossible,
        }
    }

    pub(super) fn forget(&self, name: &str) {
        self.0.lock().remove(name);
    }
}
