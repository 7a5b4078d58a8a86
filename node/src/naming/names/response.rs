//! Results of name lookups at a control plane.

use std::sync::Arc;

use wcdn_types::{
    ContentId, Name, NameKey, Position, QuiltPatchId,
    pb::edge::v1::{
        FindNamesRequest, FindNamesResponse, KeyReads, SealedContentKey, WalrusSiteProblem,
    },
    walrus_site::subdomain_of_lookup_name,
};

use super::{FileVersion, NameEntry, ReadPermission, VaultSettings, ids::LookedUpIds};

/// A lookup result, valid at least up to its log position.
#[derive(Debug)]
pub(crate) struct LookupResponse {
    /// The request.
    pub(super) request: FindNamesRequest,
    pub(super) at: Position,
    pub(super) vault: Option<Arc<VaultSettings>>,
    /// The target of each requested name. If the vault does not exist, one negative entry for the vault.
    names: Vec<(NameKey, Option<Arc<FileVersion>>)>,
    /// The keys of encrypted versions, still sealed.
    pub(super) content_keys: Vec<SealedContentKey>,
    /// Read permission of the requested API key.
    permission: Option<KeyReads>,
    /// The reason that a host name serves no Walrus Site. There is then no vault and no negative entry.
    pub(crate) problem: Option<WalrusSiteProblem>,
    /// The current ID of the requested former patch, if its file has been repacked.
    pub(super) current_patch: Option<QuiltPatchId>,
    /// The entries of the requested ID.
    pub(super) ids: Option<Arc<LookedUpIds>>,
}

impl LookupResponse {
    /// Parses a response. Returns `None` if it is malformed.
    pub(super) fn new(request: FindNamesRequest, response: FindNamesResponse) -> Option<Self> {
        let at = Position::from(response.position);
        let content_keys = response.content_keys;
        let Some(vault) = response.vault else {
            let problem = parse_problem(&request, response.walrus_site_problem);
            let negative = problem.is_none().then(|| (NameKey::of_vault(&request.vault), None));
            let names = negative.into_iter().collect();
            let ids = match ContentId::try_from(&request.id[..]) {
                Ok(id) => Some(Arc::new(LookedUpIds::new(id, &response.ids?.entries, at))),
                Err(_) => None,
            };
            return Some(Self {
                request,
                at,
                vault: None,
                names,
                content_keys,
                permission: None,
                problem,
                current_patch: response.current_patch.parse().ok(),
                ids,
            });
        };
        let name = |name: &_| {
            let Name { key, leads_to } = Name::from_wire(name).ok()?;
            let file = leads_to.as_ref().and_then(FileVersion::from_target).map(Arc::new);
            Some((key, file))
        };
        let names = response.names.iter().map(name).collect::<Option<_>>()?;
        let vault = Some(Arc::new(VaultSettings::new(vault)?));
        Some(Self {
            request,
            at,
            vault,
            names,
            content_keys,
            permission: response.reads,
            problem: None,
            current_patch: None,
            ids: None,
        })
    }

    /// Iterates over the entry for each name.
    pub(super) fn entries(&self) -> impl Iterator<Item = (NameKey, NameEntry)> {
        self.names
            .iter()
            .map(|(key, file)| (*key, NameEntry { at: self.at, leads_to: file.clone() }))
    }

    /// Returns the entry for one name, if included.
    pub(super) fn entry(&self, key: &NameKey) -> Option<NameEntry> {
        self.entries().find(|(entry_key, _)| entry_key == key).map(|(_, entry)| entry)
    }

    /// Returns the requested API key's read permission, if included.
    pub(super) fn read_permission(&self) -> Option<ReadPermission> {
        Some(ReadPermission::new(self.permission.as_ref()?, self.at))
    }
}

/// Returns the problem in a response without a vault. A control plane of another version may send none for a Walrus
/// Site, or an unknown one, and neither result may be cached for long.
fn parse_problem(request: &FindNamesRequest, number: i32) -> Option<WalrusSiteProblem> {
    match WalrusSiteProblem::try_from(number) {
        Ok(WalrusSiteProblem::Unspecified) => {
            subdomain_of_lookup_name(&request.vault).map(|_| WalrusSiteProblem::Unavailable)
        }
        problem => Some(problem.unwrap_or(WalrusSiteProblem::Unavailable)),
    }
}
