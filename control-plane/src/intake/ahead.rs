//! What is computed of an upload before its last byte, and kept from one of its requests to the next.

use std::collections::HashMap;

use parking_lot::Mutex;

use super::{
    Intake,
    identity::{Arrived, Following},
};

/// Whether the identity of an upload is computed while it arrives.
#[derive(Debug)]
pub(super) enum Ahead {
    /// All of it has come to this control plane: it may begin, once it is worth it and there is room.
    Possible,
    Begun(Following),
    /// Others have had some of it. Were each of them to catch up, all would be computed once for each.
    Impossible,
}

/// That of uploads to which nobody writes just now, by the names of their bytes. Few have [room](super::identity) for it.
#[derive(Debug, Default)]
pub(super) struct Paused(Mutex<HashMap<String, Following>>);

impl Ahead {
    /// Tells it how the bytes stand that are kept under this name.
    pub(super) fn tell(&mut self, intake: &Intake, name: &str, arrived: Arrived) {
        let shared = &intake.0;
        match self {
            Self::Possible => {
                let begun =
                    shared.identifier.follow(&shared.spool, name, arrived, &shared.lifecycle);
                *self = begun.map_or(Self::Possible, Self::Begun);
            }
            Self::Begun(following) => following.tell(arrived),
            Self::Impossible => {}
        }
    }

    /// Takes out what was begun.
    pub(super) fn take(&mut self) -> Option<Following> {
        match std::mem::replace(self, Self::Impossible) {
            Self::Begun(following) => Some(following),
            Self::Possible | Self::Impossible => None,
        }
    }
}

impl Paused {
    /// Keeps it for the next request, if it has seen nothing but what was acknowledged: other bytes may yet be replaced.
    pub(super) fn keep(&self, name: &str, following: Following, received: u64) {
        let mut paused = self.0.lock();
        paused.retain(|_, following| !following.is_over());
        if following.there() == received {
            paused.insert(name.to_owned(), following);
        }
    }

    /// What an upload goes on with of which so many bytes are there.
    pub(super) fn take(&self, name: &str, received: u64) -> Ahead {
        match self.0.lock().remove(name) {
            Some(following) if following.there() == received => Ahead::Begun(following),
            _ if received == 0 => Ahead::Possible,
            _ => Ahead::Impossible,
        }
    }

    pub(super) fn forget(&self, name: &str) {
        self.0.lock().remove(name);
    }
}
