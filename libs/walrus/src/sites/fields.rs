//! The dynamic fields of a site: its files, routes and redirects.

use bytes::Bytes;
use wcdn_types::{
    ObjectId,
    pb::edge::v1::{WalrusRedirect, WalrusResource, WalrusRoute},
};

use super::{SuiError, layout, required, split_type, verify_id, verify_page_size};
use crate::sui::{DynamicField, ListDynamicFieldsResponse};

/// Keys of the fields with a site's rules, as BCS byte vectors.
const ROUTES_KEY: &[u8] = b"\x06routes";
const REDIRECTS_KEY: &[u8] = b"\x09redirects";

/// One page of a site's fields.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct FieldsPage {
    /// Files in the node's order. Each path starts with `/`, and has at most [`super::MAX_PATH_BYTES`].
    pub resources: Vec<WalrusResource>,
    /// All routes in on-chain order, if this page has them.
    pub routes: Vec<WalrusRoute>,
    /// All redirects in on-chain order, if this page has them.
    pub redirects: Vec<WalrusRedirect>,
    /// Number of malformed fields that were skipped. Fields of other types do not count.
    pub ignored: u32,
    /// Token of the next page, or `None` on the last page.
    pub next: Option<Bytes>,
}

impl FieldsPage {
    /// Parses a page of the fields of `site`. `package` is the original ID of the Walrus Sites package.
    ///
    /// # Errors
    /// [`SuiError::Malformed`] if the page is too long, belongs to another object or lacks requested data.
    pub fn parse(
        package: &ObjectId,
        site: &ObjectId,
        response: ListDynamicFieldsResponse,
    ) -> Result<Self, SuiError> {
        verify_page_size(response.dynamic_fields.len())?;
        let next = response.next_page_token.filter(|token| !token.is_empty());
        let mut page = Self { next, ..Self::default() };
        for field in response.dynamic_fields {
            verify_id(field.parent(), site, "parent")?;
            page.add(package, field)?;
        }
        Ok(page)
    }

    fn add(&mut self, package: &ObjectId, field: DynamicField) -> Result<(), SuiError> {
        // A node that omits data must fail the call. Otherwise the site would seem to have lost its files.
        let value_type = required(field.value_type, "value_type")?;
        let key = required(field.name.and_then(|name| name.value), "name")?;
        let value = required(field.value.and_then(|value| value.value), "value");
        let added = match split_type(&value_type) {
            Some((origin, "site::Resource")) if origin == *package => {
                layout::resource(&key, &value?).map(|resource| self.resources.push(resource))
            }
            Some((origin, "site::Routes")) if origin == *package && key == ROUTES_KEY => {
                layout::routes(&value?).map(|routes| self.routes = routes)
            }
            // A package upgrade added this type, so it has the ID of that upgrade.
            Some((_, "redirects::Redirects")) if key == REDIRECTS_KEY => {
                layout::redirects(&value?).map(|redirects| self.redirects = redirects)
            }
            _ => return Ok(()),
        };
        self.ignored += u32::from(added.is_none());
        Ok(())
    }
}
