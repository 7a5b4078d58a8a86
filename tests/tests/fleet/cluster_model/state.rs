//! The state of the vaults after a change, and the responses that it allows. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};

/// The vaults that the model changes. The second stores its files in quilts.
pub(super) const VAULTS: [&str; 2] = ["single", "batched"];

/// There are few names, so that changes often affect names that edges have cached.
const NAMES: [&str; 3] = ["a.bin", "b.bin", "dir/c.bin"];

/// An index into the model's list of uploaded contents.
pub(super) type ContentNumber = usize;

#[derive(Debug, Clone, Default)]
pub(super) struct State {
    pub(super) vaults: [Vault; 2],
    pub(super) files: BTreeMap<Place, File>,
    pub(super) trash: Vec<(Place, File)>,
    pub(super) blocked: BTreeSet<ContentNumber>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Vault {
    pub(super) access: Access,
    pub(super) is_suspended: bool,
    pub(super) is_warm: bool,
    /// The number of times that its signed URLs were revoked.
    pub(super) revocations: u32,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Access {
    #[default]
    Public,
    Key,
    Private,
}

/// A name in a vault, which may have no file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) vault: usize,
    pub(super) name: &'static str,
}

#[derive(Debug, Clone)]
pub(super) struct File {
    pub(super) id: String,
    /// The content of each version, by version number.
    pub(super) versions: BTreeMap<u64, ContentNumber>,
    pub(super) current: ContentNumber,
}

/// The subject of a request.
#[derive(Debug, Clone, Copy)]
pub(super) enum Target {
    Name(Place, Credential),
    /// A blob or patch ID.
    Id {
        content: ContentNumber,
        is_ciphertext: bool,
    },
    /// A file of the warm vault that never changes.
    Library(ContentNumber),
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Credential {
    None,
    ApiKey,
    /// A URL that was signed after this number of revocations.
    SignedUrl(u32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Content(ContentNumber),
    Status(u16),
    /// A body that was never uploaded.
    UnknownBytes,
}

impl Place {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        (0..VAULTS.len()).flat_map(|vault| NAMES.map(|name| Self { vault, name }))
    }

    pub(super) fn path(self) -> String {
        format!("/cdn/n/{}/{}", VAULTS[self.vault], self.name)
    }
}

/// Returns the outcomes that an edge may produce, given the states from its last confirmation to the present.
///
/// An edge that is behind can learn of settings, names and blocks separately, so each may come from another state.
pub(super) fn allowed_outcomes(states: &[State], target: Target) -> BTreeSet<Outcome> {
    let content_outcomes = |content: ContentNumber| {
        states.iter().map(move |state| match state.blocked.contains(&content) {
            true => Outcome::Status(451),
            false => Outcome::Content(content),
        })
    };
    let (place, credential) = match target {
        Target::Name(place, credential) => (place, credential),
        Target::Library(content) => return content_outcomes(content).collect(),
        Target::Id { content, is_ciphertext } => {
            return outcomes_by_id(
                states,
                content,
                is_ciphertext,
                content_outcomes(content).collect(),
            );
        }
    };
    let mut file_outcomes = Vec::new();
    for state in states {
        match state.files.get(&place) {
            Some(file) => file_outcomes.extend(content_outcomes(file.current)),
            None => file_outcomes.push(Outcome::Status(404)),
        }
    }
    let mut allowed = BTreeSet::new();
    for vault in states.iter().map(|state| state.vaults[place.vault]) {
        if vault.is_suspended {
            allowed.insert(Outcome::Status(451));
        }
        if !vault.admits(credential) {
            allowed.extend([401, 403].map(Outcome::Status));
            continue;
        }
        let is_served = |outcome: &&Outcome| matches!(outcome, Outcome::Content(_));
        allowed.extend(file_outcomes.iter().filter(|it| !(vault.is_suspended && is_served(it))));
    }
    allowed
}

/// Returns the outcomes of a request by ID, which any vault with the content may serve. `served` are the outcomes if one does.
fn outcomes_by_id(
    states: &[State],
    content: ContentNumber,
    is_ciphertext: bool,
    served: BTreeSet<Outcome>,
) -> BTreeSet<Outcome> {
    let mut allowed = BTreeSet::new();
    let mut holders = BTreeSet::new();
    // An edge that has not learned of the upload serves it like anyone's blob.
    let mut may_serve = false;
    for state in states {
        if state.files.values().all(|file| file.current != content) {
            may_serve = true;
            allowed.insert(Outcome::Status(403));
        }
        for (place, file) in &state.files {
            holders.extend(file.versions.values().any(|it| *it == content).then_some(place.vault));
        }
    }
    for state in states {
        for vault in holders.iter().map(|index| state.vaults[*index]) {
            if vault.is_suspended {
                allowed.insert(Outcome::Status(451));
            } else if is_ciphertext || vault.access == Access::Public {
                may_serve = true;
            } else {
                allowed.insert(Outcome::Status(403));
            }
        }
    }
    allowed.extend(served.into_iter().filter(|it| may_serve || *it == Outcome::Status(451)));
    allowed
}

impl Vault {
    fn admits(self, credential: Credential) -> bool {
        match credential {
            _ if self.access == Access::Public => true,
            Credential::None => false,
            Credential::ApiKey => self.access == Access::Key,
            Credential::SignedUrl(revocations) => revocations == self.revocations,
        }
    }
}
