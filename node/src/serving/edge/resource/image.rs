//! Decides whether a request for a vault file selects a resized image.

use std::sync::Arc;

use http::{HeaderValue, StatusCode};

use super::vault_file::VaultFile;
use crate::{
    content::media_type::{MediaType, canonical},
    edge::{
        context::Edge, error::ServeError, images::variant::ImageOptions,
        named_headers::HeaderOverrides, request::Request,
    },
};

const RESIZABLE_TYPES: [&str; 4] = ["image/jpeg", "image/png", "image/webp", "image/gif"];

impl VaultFile {
    /// Applies the query's `width` and `format`, unless the file is served unchanged.
    ///
    /// # Errors
    /// If the file may be an image, and a parameter is invalid.
    pub(in crate::edge) fn select_image(
        &mut self,
        edge: &Edge,
        request: &Request,
    ) -> Result<(), ServeError> {
        let Some(query) = request.path_and_query().query() else { return Ok(()) };
        // `no-transform` and a stored `Content-Encoding` rule out resizing, as they do compression.
        let may_resize = self.status == StatusCode::OK
            && self.file.media.as_ref().is_none_or(may_be_image)
            && self.overrides.as_deref().is_none_or(HeaderOverrides::allow_compression);
        if !may_resize {
            return Ok(());
        }
        let options = ImageOptions::parse(query, &request.headers, &edge.images.config.widths)?;
        self.image = options.filter(|_| !edge.images.store.passes_through(&self.file));
        if self.image.is_some()
            && let Some(overrides) = &mut self.overrides
            && let Some(value) = overrides.cache_control.as_ref().and_then(without_immutable)
        {
            Arc::make_mut(overrides).cache_control = Some(value).filter(|value| !value.is_empty());
        }
        Ok(())
    }
}

fn may_be_image(media: &MediaType) -> bool {
    RESIZABLE_TYPES.contains(&canonical(media.essence())) || media.is_generic()
}

/// Removes the `immutable` directive, because an upgrade can change a variant's bytes. Returns `None` if there is none.
fn without_immutable(cache_control: &HeaderValue) -> Option<HeaderValue> {
    let directives = cache_control.to_str().ok()?.split(',').map(str::trim);
    let is_immutable = |directive: &str| directive.eq_ignore_ascii_case("immutable");
    if !directives.clone().any(is_immutable) {
        return None;
    }
    let others: Vec<&str> = directives.filter(|directive| !is_immutable(directive)).collect();
    HeaderValue::try_from(others.join(", ")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_and_aliases_do_not_turn_resizing_off() {
        for (stored, expected) in [
            ("image/jpeg; charset=binary", true),
            ("IMAGE/JPG;charset=UTF-8", true),
            ("image/pjpeg", true),
            ("image/x-png", true),
            ("application/octet-stream", true),
            ("image/svg+xml; charset=utf-8", false),
            ("text/html", false),
        ] {
            assert_eq!(may_be_image(&MediaType::declared(stored).unwrap()), expected, "{stored}");
        }
    }
}
