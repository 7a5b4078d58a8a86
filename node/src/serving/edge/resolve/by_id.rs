//! The step that all URLs with an ID share: choosing the vault through which the content is served.

use std::{ops::ControlFlow, sync::Arc};

use http::StatusCode;
use wcdn_types::{
    BlobId, ContentId, NamedFile,
    image::ImageQuery,
    pb::{edge::v1::FindNamesRequest, event::v1::IdKind},
};

use super::resolver::{Failure, Loading, Resolution, Resolver};
use crate::{
    edge::{
        api_key,
        authorize::{self, Addressing, Identity, by_id},
        context::Edge,
        error::ServeError,
        request::Request,
        resource::{
            Resource, ResourceKind,
            id_file::{IdFile, IdVault},
            vault_file::VaultFile,
        },
    },
    entry::quilt_index::CachedQuiltIndex,
    names::{FileVersion, FormerFile, IdHolder, IndexedId, NameCacheView, NameResolution},
};

/// A URL with an ID. `url` resolves it to content.
pub(super) struct IdUrl<'a, R> {
    edge: &'a Edge,
    request: &'a Request,
    url: R,
    view: NameCacheView<'a>,
    /// The error of a lookup. Nothing further is looked up.
    lookup_error: Option<ServeError>,
    /// The index of the quilt, if the URL names a whole one.
    quilt_index: Option<Arc<CachedQuiltIndex>>,
}

/// The reason that a URL is not resolved.
enum Stop {
    Failed(ServeError),
    LoadUrl,
    LookUpVault(Arc<str>),
    LookUpId(ContentId),
    LoadQuiltIndex(BlobId),
}

impl From<ServeError> for Stop {
    fn from(error: ServeError) -> Self {
        Self::Failed(error)
    }
}

/// The file that serves a request, or else the first error of a vault whose file is public or that is restricted.
type Selection = Result<VaultFile, Option<ServeError>>;

impl<'a, R: Resolver> IdUrl<'a, R> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request, url: R) -> Self {
        let view = NameCacheView::new(&edge.names);
        Self { edge, request, url, view, lookup_error: None, quilt_index: None }
    }

    fn next_step(&self) -> Result<Resolution, Stop> {
        let mut resolution = self.url.resolve()?;
        if let Resolution::Resource(resource) = &mut resolution {
            self.follow_vault(resource)?;
            return Ok(resolution);
        }
        // A listing or a CID is refused before anything is fetched for it.
        if let Some(id) = self.url.named_content()
            && let IdVault::Serves(served) = self.authorize(id, false)?
            && let Resolution::Generated(generated) = &mut resolution
        {
            generated.vault = Some(served.file.vault);
        }
        match resolution {
            Resolution::Incomplete => Err(Stop::LoadUrl),
            resolution => Ok(resolution),
        }
    }

    fn follow_vault(&self, resource: &mut Resource) -> Result<(), Stop> {
        let mut id = resource.identity.content;
        // The `ETag` of a variant must not reveal the current ID.
        if let ResourceKind::Repacked(former) = &resource.kind
            && let FormerFile::Patch(former) = **former
            && let indexed = self.view.find_id(&ContentId::Patch(former))
            && (indexed.is_partial || !indexed.holders.is_empty())
        {
            id = ContentId::Patch(former);
        }
        let is_raw_block = matches!(&resource.kind, ResourceKind::Ipfs(file) if file.is_raw_block);
        let may_resize = self.request.byte_range.is_none() && !is_raw_block;
        match self.authorize(id, may_resize)? {
            IdVault::Serves(served) if served.file.image.is_some() => {
                authorize::content(self.edge, self.request, &resource.identity)?;
                resource.identity.content = served.file.file.content;
                resource.kind = ResourceKind::Vault(served.file);
            }
            id_vault => resource.id_vault = id_vault,
        }
        // The copy on Walrus is a vault's file. Without the index, only a control plane knows that copy.
        if let ResourceKind::Ipfs(file) = &mut resource.kind
            && !matches!(resource.id_vault, IdVault::Serves(_))
            && self.edge.names.ids.is_complete()
        {
            file.exclude_walrus()?;
        }
        Ok(())
    }

    /// Returns the vault's part in the response for `id`.
    fn authorize(&self, id: ContentId, may_resize: bool) -> Result<IdVault, Stop> {
        let Self { edge, request, .. } = *self;
        let IndexedId { holders, is_first_stored, is_partial } = self.view.find_id(&id);
        let needs_vault = || by_id::needs_vault(edge, &id.blob(), is_first_stored);
        if (holders.is_empty() && !is_partial && !needs_vault())
            || api_key::is_internal_read(edge, &request.headers)
        {
            return Ok(IdVault::None);
        }
        let mut selection = self.select(&id, &holders, may_resize)?;
        if is_partial && selection.is_err() {
            return Err(self.lookup_error.clone().map_or(Stop::LookUpId(id), Stop::Failed));
        }
        if let ContentId::Blob(quilt) = id
            && holders.is_empty()
            && self.view.has_file_in(&quilt)
        {
            selection = self.select_for_quilt(quilt)?;
        }
        let refusal = match selection {
            Ok(file) => return Ok(IdVault::Serves(Box::new(IdFile { file, is_first_stored }))),
            Err(_) if !needs_vault() => return Ok(IdVault::Declined),
            Err(refusal) => refusal,
        };
        // A block, or a missing pin, is the more specific reason.
        authorize::content(edge, request, &Identity::new(id, Addressing::Id))?;
        Err(refusal.unwrap_or_else(|| by_id::refuse(edge)).into())
    }

    /// Selects the first vault that admits the request. If the URL has image options, one that resizes the image goes first.
    fn select(
        &self,
        id: &ContentId,
        holders: &[Arc<IdHolder>],
        may_resize: bool,
    ) -> Result<Selection, Stop> {
        let resizes = may_resize && self.request.query().and_then(ImageQuery::parse).is_some();
        let mut original = None;
        let mut refusal = None;
        for holder in holders {
            match self.try_vault(id, holder, resizes)? {
                Ok(file) if !resizes || file.image.is_some() => return Ok(Ok(file)),
                Ok(file) => original = original.or(Some(file)),
                Err(error) => refusal = refusal.or(error),
            }
        }
        Ok(original.ok_or(refusal))
    }

    /// Selects the vault of a quilt's first file, if every file in the quilt is served.
    fn select_for_quilt(&self, quilt: BlobId) -> Result<Selection, Stop> {
        let identity = Identity::new(ContentId::Blob(quilt), Addressing::Id);
        authorize::content(self.edge, self.request, &identity)?;
        let cached = self.quilt_index.as_ref().ok_or(Stop::LoadQuiltIndex(quilt))?;
        let mut first = None;
        for patch in cached.index.patches() {
            let id = ContentId::Patch(patch.id(quilt));
            match self.select(&id, &self.view.find_id(&id).holders, false)? {
                Ok(file) => first = first.or(Some(file)),
                refused => return Ok(refused),
            }
        }
        let Some(first) = first else { return Ok(Err(None)) };
        let whole = NamedFile {
            content: identity.content,
            file: first.file.id.clone(),
            version: first.file.version,
            media_type: NamedFile::UNKNOWN_MEDIA_TYPE.into(),
        };
        Ok(Ok(VaultFile { file: Arc::new(FileVersion::from(&whole)), ..first }))
    }

    fn try_vault(
        &self,
        id: &ContentId,
        holder: &Arc<IdHolder>,
        resizes: bool,
    ) -> Result<Selection, Stop> {
        let Self { edge, request, .. } = *self;
        let vault = match (self.view.find_replicated_vault(&holder.vault), &self.lookup_error) {
            (NameResolution::Found(vault), _) => vault,
            (NameResolution::NotFound, _) => return Ok(Err(None)),
            (NameResolution::Unknown, Some(error)) => return Ok(Err(Some(error.clone()))),
            (NameResolution::Unknown, None) => {
                return Err(Stop::LookUpVault(Arc::clone(&holder.vault)));
            }
        };
        let access = match by_id::through_vault(edge, request, &self.view, &vault, holder) {
            Ok(Some(access)) => access,
            refused => return Ok(Err(refused.err())),
        };
        let mut file = VaultFile {
            vault,
            file: edge.names.ids.version(id, holder),
            key: None,
            status: StatusCode::OK,
            access,
            is_signed_url: false,
            overrides: None,
            has_date: false,
            image: None,
            image_warning: None,
        };
        if resizes
            && holder.kind == IdKind::File
            && let Err(error) = file.select_image(edge, request, None)
        {
            return Ok(Err(Some(error)));
        }
        Ok(Ok(file))
    }

    /// Looks up a vault whose settings are in neither the replica nor its latest event, or an ID that did not fit in the index.
    async fn look_up(&mut self, query: FindNamesRequest) {
        let Self { edge, request, .. } = *self;
        let charge = || {
            edge.fills.charge_lookup(request.account()).map_err(|error| ServeError::from(&error))
        };
        match Box::pin(edge.names.lookup_until_loaded(query, charge)).await {
            Ok(response) => self.view.add_response(response),
            Err(error) => self.lookup_error = Some(error),
        }
    }
}

impl<R: Resolver> Resolver for IdUrl<'_, R> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        match self.next_step() {
            Ok(resolution) => Ok(resolution),
            Err(Stop::Failed(error)) => Err(error),
            Err(_) => Ok(Resolution::Incomplete),
        }
    }

    fn load(&mut self) -> Loading<'_> {
        let stop = self.next_step().err();
        Box::pin(async move {
            let Self { edge, request, .. } = *self;
            match stop {
                None | Some(Stop::Failed(_)) => {}
                Some(Stop::LoadUrl) => self.url.load().await?,
                Some(Stop::LookUpVault(vault)) => {
                    let vault = vault.to_string();
                    self.look_up(FindNamesRequest { vault, ..FindNamesRequest::default() }).await;
                }
                Some(Stop::LookUpId(id)) => {
                    let id = id.to_vec().into();
                    self.look_up(FindNamesRequest { id, ..FindNamesRequest::default() }).await;
                }
                Some(Stop::LoadQuiltIndex(quilt)) => {
                    let listing = edge.quilts.list(quilt, request.account(), edge.patience);
                    self.quilt_index = Some(Box::pin(listing).await?);
                }
            }
            Ok(())
        })
    }

    fn loads_in_dry_run(&self) -> bool {
        !matches!(self.next_step(), Err(Stop::LoadUrl))
    }

    fn named_content(&self) -> Option<ContentId> {
        self.url.named_content()
    }

    fn before_read(&mut self) -> ControlFlow<()> {
        self.url.before_read()
    }

    fn may_recover(&self, failure: &Failure) -> bool {
        self.url.may_recover(failure)
    }

    fn recover(&mut self, failure: Failure) -> Loading<'_> {
        self.url.recover(failure)
    }
}
