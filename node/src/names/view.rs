//! One request's view of names: the shared cache plus its own lookup results.

use std::sync::Arc;

use wcdn_proto::{KeyId, NameKey, Position};

use super::{File, LookupResponse, NameEntry, Names, Vault, reader_key};

/// Result of a name cache lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Resolution<T> {
    /// The item exists.
    Something(T),
    /// The item is known not to exist.
    Nothing,
    /// A control plane must be queried.
    Unknown,
}

/// One request's view of the name cache. Every read returns the current state.
#[derive(Debug)]
pub(crate) struct NameView<'n> {
    names: &'n Names,
    /// This request's lookup results, kept here in case the cache evicts them.
    told: Vec<Arc<LookupResponse>>,
}

impl<'n> NameView<'n> {
    /// Creates a view with no lookup results.
    pub(crate) fn new(names: &'n Names) -> Self {
        Self { names, told: Vec::new() }
    }

    /// Adds a lookup result.
    pub(crate) fn add_response(&mut self, answer: Arc<LookupResponse>) {
        self.told.push(answer);
    }

    /// Looks up a vault by ID or name.
    pub(crate) fn vault(&self, called: &str) -> Resolution<Arc<Vault>> {
        let kept = self.names.vaults.find(called).filter(|known| self.may_use(known.at));
        let vault = kept.map(|known| known.vault).or_else(|| {
            let mut answers =
                self.current_responses().filter(|answer| answer.asked.vault == called);
            answers.find_map(|answer| answer.vault.clone())
        });
        if let Some(vault) = vault {
            return Resolution::Something(vault);
        }
        match self.resolve(&NameKey::of_vault(called)) {
            Resolution::Nothing => Resolution::Nothing,
            Resolution::Something(_) | Resolution::Unknown => Resolution::Unknown,
        }
    }

    /// Resolves an NFC-normalized path in a vault.
    pub(crate) fn file(&self, vault: &Vault, path: &str) -> Resolution<Arc<File>> {
        self.resolve(&NameKey::of_file(vault.id(), path))
    }

    /// Looks up a version of a file.
    pub(crate) fn version(&self, file: &File, number: u32) -> Resolution<Arc<File>> {
        self.resolve(&NameKey::of_version(&file.id, number))
    }

    /// Returns when an API key's read access to a vault expires, in Unix milliseconds.
    pub(crate) fn read_access_until(&self, vault: &Vault, key: &KeyId) -> Resolution<u64> {
        let is_true = |at| {
            self.may_use(at)
                && at >= self.names.log.keys.changed_at(key)
                && self.names.files.is_unchanged_since(&NameKey::of_vault(vault.id()), at)
        };
        let kept = self.names.readers.find(&reader_key(vault, key.as_str()));
        let reader = kept.filter(|reader| is_true(reader.at)).or_else(|| {
            let is_of = |answer: &&LookupResponse| {
                answer.asked.key_id == key.as_str()
                    && answer.vault.as_ref().is_some_and(|told| told.id() == vault.id())
            };
            self.current_responses().find(is_of)?.read_permission()
        });
        match reader {
            None => Resolution::Unknown,
            Some(reader) => reader.until_ms.map_or(Resolution::Nothing, Resolution::Something),
        }
    }

    fn resolve(&self, key: &NameKey) -> Resolution<Arc<File>> {
        let kept = self.names.files.find(key).filter(|word| self.may_use(word.at));
        match kept.or_else(|| self.current_responses().find_map(|answer| answer.entry(key))) {
            None => Resolution::Unknown,
            Some(NameEntry { leads_to, .. }) => {
                leads_to.map_or(Resolution::Nothing, Resolution::Something)
            }
        }
    }

    /// Iterates over this request's lookup results that no event supersedes, newest first.
    fn current_responses(&self) -> impl Iterator<Item = &LookupResponse> {
        self.told
            .iter()
            .rev()
            .map(|answer| &**answer)
            .filter(|answer| self.names.is_answer_current(answer))
    }

    /// Returns whether a cached entry that was valid up to `at` may be used.
    fn may_use(&self, at: Position) -> bool {
        self.names.is_fresh(at) || self.names.is_control_plane_down()
    }
}
