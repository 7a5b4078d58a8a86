//! Which files names lead to: the latest word on each, as long as there is room.
//!
//! Words come from events, in any order, and from answers, which may be overtaken by an event on their way. Beside them
//! stand marks, which are never forgotten: for each of some thousand groups of names, the latest event that moved one of them.
//! A word older than the mark of its group is not taken, so that it does not matter what the cache has let go. Names that
//! share a group with one that moves are asked for once more at worst.

use std::sync::Arc;

use moka::sync::Cache;
use parking_lot::Mutex;
use wcdn_proto::{ContentId, LeadsTo, Name, NameKey, NamedFile, Position};

use crate::{
    content::media_type::MediaType,
    traffic::{NamedKey, Tally},
};

/// A file behind a name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct File {
    /// What it is on Walrus.
    pub(crate) content: ContentId,
    /// Its id, under which versions are found.
    pub(crate) id: Box<str>,
    /// The number of the version.
    pub(crate) version: u32,
    /// What is said that it is; `None` where its bytes tell.
    pub(crate) media: Option<MediaType>,
    /// Where it is counted how often it is sent by its name.
    pub(crate) tally: Tally<NamedKey>,
}

/// What is known of a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Word {
    /// It is true at least up to here.
    pub(crate) at: Position,
    /// Nothing, if the name leads nowhere.
    pub(crate) leads_to: Option<Arc<File>>,
}

/// The latest words.
#[derive(Debug)]
pub(super) struct Files {
    somewhere: Cache<NameKey, (Position, Arc<File>), foldhash::fast::RandomState>,
    /// Apart, since anybody can ask for names that nobody gave.
    nowhere: Cache<NameKey, Position, foldhash::fast::RandomState>,
    /// Whoever changes what is known of a name holds the mark of its group.
    marks: Box<[Mutex<Position>]>,
}

/// Groups of names, of 24 bytes each.
const MARKS: usize = 1 << 14;

/// The share of the memory that names take which lead nowhere.
const NOWHERE: u64 = 16;

/// Bytes that the cache needs for an entry beside what is in it, by the sizes of its own records.
const OVERHEAD: usize = 300;

/// Bytes of an allocation that is shared, beside what is in it.
const SHARED: usize = 32;

/// Bytes that it takes to count how often a file is sent, its IDs included.
const COUNTED: usize = 176;

impl File {
    /// As it travels.
    pub(super) fn to_wire(&self, key: NameKey) -> wcdn_proto::pb::event::v1::Name {
        let file = NamedFile {
            content: self.content,
            file: self.id.clone(),
            version: self.version,
            media_type: self.media.as_ref().map_or("", MediaType::as_str).into(),
        };
        Name { key, leads_to: Some(LeadsTo::File(file)) }.to_wire()
    }

    fn weight(&self) -> u32 {
        let media = self.media.as_ref().map_or(0, |media| SHARED + media.as_bytes().len());
        let bytes = OVERHEAD + SHARED + size_of::<Self>() + self.id.len() + media + COUNTED;
        u32::try_from(bytes).unwrap_or(u32::MAX)
    }
}

impl From<&NamedFile> for File {
    fn from(file: &NamedFile) -> Self {
        Self {
            content: file.content,
            id: file.file.clone(),
            version: file.version,
            media: MediaType::declared(&file.media_type),
            tally: Tally::default(),
        }
    }
}

impl Files {
    /// None yet, and no more than fit into so many bytes.
    pub(super) fn new(memory: u64) -> Self {
        let weight = |_: &NameKey, (_, file): &(Position, Arc<File>)| file.weight();
        let nothing = u32::try_from(OVERHEAD).unwrap_or(u32::MAX);
        Self {
            somewhere: Cache::builder()
                .max_capacity(memory - memory / NOWHERE)
                .weigher(weight)
                .build_with_hasher(foldhash::fast::RandomState::default()),
            nowhere: Cache::builder()
                .max_capacity(memory / NOWHERE)
                .weigher(move |_: &NameKey, _: &Position| nothing)
                .build_with_hasher(foldhash::fast::RandomState::default()),
            marks: (0..MARKS).map(|_| Mutex::default()).collect(),
        }
    }

    /// The latest word on a name, if it is here.
    pub(super) fn find(&self, key: &NameKey) -> Option<Word> {
        if let Some((at, file)) = self.somewhere.get(key) {
            return Some(Word { at, leads_to: Some(file) });
        }
        self.nowhere.get(key).map(|at| Word { at, leads_to: None })
    }

    /// Takes the word of an event. One that came after a later one changes nothing, or takes away what is older still. Nor does
    /// it where an answer told what was true at the same place: that was read after the event was made.
    pub(super) fn hear(&self, key: NameKey, word: Word) {
        let mut mark = self.mark(&key).lock();
        let known = self.find(&key).map(|known| known.at);
        if known.is_some_and(|known| known >= word.at) {
            *mark = word.at.max(*mark);
        } else if word.at >= *mark {
            *mark = word.at;
            self.put(key, word);
        } else if known.is_some() {
            // A later event moved this name, or another one of its group: nobody remembers which.
            self.forget(&key);
        }
    }

    /// An event says that something else is true of the name, and not what.
    pub(super) fn change(&self, key: &NameKey, at: Position) {
        let mut mark = self.mark(key).lock();
        *mark = at.max(*mark);
        if self.find(key).is_some_and(|known| known.at < at) {
            self.forget(key);
        }
    }

    /// Takes what an answer says, unless an event has overtaken it.
    pub(super) fn take(&self, key: NameKey, word: Word) {
        let mark = self.mark(&key).lock();
        if word.at >= *mark && self.find(&key).is_none_or(|known| known.at <= word.at) {
            self.put(key, word);
        }
    }

    /// Whether what was true of a name up to `at` still is, as far as events tell.
    pub(super) fn holds(&self, key: &NameKey, at: Position) -> bool {
        *self.mark(key).lock() <= at
    }

    /// Names that lead somewhere.
    pub(super) fn count(&self) -> u64 {
        self.somewhere.entry_count()
    }

    /// Each of them, in no order; those that are put in meanwhile may be among them or not.
    pub(super) fn all(&self) -> impl Iterator<Item = (NameKey, Position, Arc<File>)> {
        self.somewhere.iter().map(|(key, (at, file))| (*key, at, file))
    }

    /// The new word stands before the old one goes: a reader who finds neither would ask in vain.
    fn put(&self, key: NameKey, word: Word) {
        match word.leads_to {
            Some(file) => {
                self.somewhere.insert(key, (word.at, file));
                self.nowhere.invalidate(&key);
            }
            None => {
                self.nowhere.insert(key, word.at);
                self.somewhere.invalidate(&key);
            }
        }
    }

    fn forget(&self, key: &NameKey) {
        self.somewhere.invalidate(key);
        self.nowhere.invalidate(key);
    }

    fn mark(&self, key: &NameKey) -> &Mutex<Position> {
        let [a, b, ..] = *key.as_bytes();
        &self.marks[usize::from(u16::from_le_bytes([a, b])) % MARKS]
    }
}
