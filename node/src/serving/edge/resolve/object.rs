//! `/v1/blobs/by-object-id/{object}`.

use wcdn_types::{ContentId, ObjectId};

use super::resolver::{Loading, Resolution, Resolver};
use crate::edge::{
    context::Edge,
    error::ServeError,
    request::Request,
    resource::{Resource, ResourceKind},
};

/// A URL that contains the ID of a Sui blob object.
pub(super) struct ObjectUrl<'a> {
    edge: &'a Edge,
    request: &'a Request,
    id: ObjectId,
    object: Option<crate::object::Held>,
}

impl<'a> ObjectUrl<'a> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request, id: ObjectId) -> Self {
        Self { edge, request, id, object: None }
    }
}

impl Resolver for ObjectUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        let Some(object) = &self.object else { return Ok(Resolution::Incomplete) };
        let kind = ResourceKind::SuiObject(Box::new(object.clone()));
        Ok(Resolution::Resource(Resource::by_id(ContentId::Blob(object.blob), kind)))
    }

    fn load(&mut self) -> Loading<'_> {
        Box::pin(async move {
            let Self { edge, request, id, .. } = *self;
            self.object = Some(edge.objects.resolve(id, request.account(), edge.patience).await?);
            Ok(())
        })
    }
}
