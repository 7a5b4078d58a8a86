//! One request's view of names: the shared cache plus its own lookup results.

use std::sync::Arc;

use wcdn_proto::{KeyId, NameKey, Position};

use super::{Answer, File, Names, Vault, Word, reader_key};

/// Result of a name cache lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Known<T> {
    /// The item exists.
    Something(T),
    /// The item is known not to exist.
    Nothing,
    /// A control plane must be queried.
    Unknown,
}

/// One request's view of the name cache. Every read returns the current state.
#[derive(Debug)]
pub(crate) struct View<'n> {
    names: &'n Names,
    /// This request's lookup results, kept here in case the cache evicts them.
    told: Vec<Arc<Answer>>,
}

impl<'n> View<'n> {
    /// Creates a view with no lookup results.
    pub(crate) fn new(names: &'n Names) -> Self {
        Self { names, told: Vec::new() }
    }

    /// Adds a lookup result.
    pub(crate) fn hear(&mut self, answer: Arc<Answer>) {
        self.told.push(answer);
    }

    /// Looks up a vault by ID or name.
    pub(crate) fn vault(&self, called: &str) -> Known<Arc<Vault>> {
        let kept = self.names.vaults.find(called).filter(|known| self.believes(known.at));
        let vault = kept.map(|known| known.vault).or_else(|| {
            let mut answers = self.heard().filter(|answer| answer.asked.vault == called);
            answers.find_map(|answer| answer.vault.clone())
        });
        if let Some(vault) = vault {
            return Known::Something(vault);
        }
        match self.lead(&NameKey::of_vault(called)) {
            Known::Nothing => Known::Nothing,
            Known::Something(_) | Known::Unknown => Known::Unknown,
        }
    }

    /// Resolves an NFC-normalized path in a vault.
    pub(crate) fn file(&self, vault: &Vault, path: &str) -> Known<Arc<File>> {
        self.lead(&NameKey::of_file(vault.id(), path))
    }

    /// Looks up a version of a file.
    pub(crate) fn version(&self, file: &File, number: u32) -> Known<Arc<File>> {
        self.lead(&NameKey::of_version(&file.id, number))
    }

    /// Returns when an API key's read access to a vault expires, in Unix milliseconds.
    pub(crate) fn reads(&self, vault: &Vault, key: &KeyId) -> Known<u64> {
        let is_true = |at| {
            self.believes(at)
                && at >= self.names.log.keys.changed_at(key)
                && self.names.files.holds(&NameKey::of_vault(vault.id()), at)
        };
        let kept = self.names.readers.find(&reader_key(vault, key.as_str()));
        let reader = kept.filter(|reader| is_true(reader.at)).or_else(|| {
            let is_of = |answer: &&Answer| {
                answer.asked.key_id == key.as_str()
                    && answer.vault.as_ref().is_some_and(|told| told.id() == vault.id())
            };
            self.heard().find(is_of)?.reader()
        });
        match reader {
            None => Known::Unknown,
            Some(reader) => reader.until_ms.map_or(Known::Nothing, Known::Something),
        }
    }

    fn lead(&self, key: &NameKey) -> Known<Arc<File>> {
        let kept = self.names.files.find(key).filter(|word| self.believes(word.at));
        match kept.or_else(|| self.heard().find_map(|answer| answer.word(key))) {
            None => Known::Unknown,
            Some(Word { leads_to, .. }) => leads_to.map_or(Known::Nothing, Known::Something),
        }
    }

    /// Iterates over this request's lookup results that no event supersedes, newest first.
    fn heard(&self) -> impl Iterator<Item = &Answer> {
        self.told.iter().rev().map(|answer| &**answer).filter(|answer| self.names.stands(answer))
    }

    /// Returns whether a cached entry that was valid up to `at` may be used.
    fn believes(&self, at: Position) -> bool {
        self.names.is_proven(at) || self.names.is_silent()
    }
}
