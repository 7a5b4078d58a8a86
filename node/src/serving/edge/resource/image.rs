//! Decides whether a request for a vault file gets a resized image, the original, or an error.

use std::sync::Arc;

use http::{HeaderValue, StatusCode, header::CONTENT_ENCODING};
use wcdn_types::{
    image::{ImageOptions, ImageQuery},
    link::LinkToken,
};

use super::vault_file::VaultFile;
use crate::{
    content::media_type::{MediaType, canonical},
    edge::{
        context::Edge,
        error::{Code, ServeError},
        images::{
            variant::{SelectedVariant, Variant},
            warning::{ImageWarning, Obstacle},
        },
        request::Request,
    },
};

const RESIZABLE_TYPES: [&str; 4] = ["image/jpeg", "image/png", "image/webp", "image/gif"];

/// What a file's stored type says about resizing it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StoredType {
    /// One of [`RESIZABLE_TYPES`], or a type that says nothing about the content.
    Resizable,
    /// Another raster image. Its bytes decide whether it has variants.
    OtherImage,
    Html,
    Svg,
    /// Not an image type. The file is resized only if its bytes are an image all the same.
    Other,
}

/// The rule that forbids sending the original.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum VariantOnly {
    SignedUrl,
    StrictVault,
}

impl VaultFile {
    /// Applies the image options of a signed URL's `token`, or else those of the query.
    ///
    /// # Errors
    /// If an option is invalid, or if the file has no variants and its original must not be sent.
    pub(in crate::edge) fn select_image(
        &mut self,
        edge: &Edge,
        request: &Request,
        token: Option<&str>,
    ) -> Result<(), ServeError> {
        if let Some(options) = token.and_then(fixed_variant) {
            // A website's error page is an original too.
            if self.status != StatusCode::OK {
                return Err(ServeError::nameless());
            }
            return self.apply(edge, request, &options, Some(VariantOnly::SignedUrl));
        }
        let query = request.query().and_then(ImageQuery::parse);
        let Some(query) = query.filter(|_| !self.is_page()) else { return Ok(()) };
        let stored_type = self.stored_type();
        // A URL such as `feed.xml?format=rss` asks for no thumbnail.
        if stored_type == StoredType::Other && query.options == ImageOptions::default() {
            return Ok(());
        }
        let is_raster = matches!(stored_type, StoredType::Resizable | StoredType::OtherImage);
        let is_strict = is_raster && self.vault.resizes_images() && self.vault.has_strict_images();
        let rule = is_strict.then_some(VariantOnly::StrictVault);
        let is_resized =
            stored_type == StoredType::Resizable && self.obstacle(edge, rule).is_none();
        if let Some(error) = query.fatal().filter(|_| is_resized) {
            return Err(ServeError::new(Code::InvalidImageOptions, error.to_string()));
        }
        self.image_warning = query.invalid().map(|error| ImageWarning::Ignored(error.parameter));
        self.apply(edge, request, &query.options, rule)
    }

    fn apply(
        &mut self,
        edge: &Edge,
        request: &Request,
        options: &ImageOptions,
        rule: Option<VariantOnly>,
    ) -> Result<(), ServeError> {
        let selected = SelectedVariant::new(options, &request.headers, &edge.images.config.widths);
        let examined = || self.remembered_obstacle(edge, selected.variant, rule);
        let obstacle = self.obstacle(edge, rule).or_else(examined);
        if let Some(obstacle) = obstacle {
            self.image_warning = Some(ImageWarning::Original(obstacle));
            return rule.map_or(Ok(()), |rule| Err(not_resizable(rule, obstacle)));
        }
        self.image = Some(selected);
        if let Some(overrides) = &mut self.overrides
            && let Some(value) = overrides.cache_control.as_ref().and_then(without_immutable)
        {
            Arc::make_mut(overrides).cache_control = Some(value).filter(|value| !value.is_empty());
        }
        Ok(())
    }

    /// Returns a reason against resizing that is known without the file's bytes.
    fn obstacle(&self, edge: &Edge, rule: Option<VariantOnly>) -> Option<Obstacle> {
        if !self.vault.resizes_images() {
            return Some(Obstacle::ResizingOff);
        }
        match self.stored_type() {
            StoredType::Html | StoredType::Svg => return Some(Obstacle::MediaType),
            // Without verification, examining the bytes would fail a request that the original can answer.
            StoredType::OtherImage | StoredType::Other
                if rule.is_none() && !edge.fills.checks() =>
            {
                return Some(Obstacle::Unverified);
            }
            StoredType::OtherImage | StoredType::Other | StoredType::Resizable => {}
        }
        let overrides = self.overrides.as_deref().filter(|it| !it.allow_compression())?;
        match overrides.headers.contains_key(CONTENT_ENCODING) {
            true => Some(Obstacle::ContentEncoding),
            false => Some(Obstacle::NoTransform),
        }
    }

    /// Returns a reason against resizing that an earlier job has found. Other failures become errors when the variant is read.
    fn remembered_obstacle(
        &self,
        edge: &Edge,
        variant: Variant,
        rule: Option<VariantOnly>,
    ) -> Option<Obstacle> {
        let store = &edge.images.store;
        let stored_type = self.stored_type();
        if store.passes_through(&self.file) {
            let is_image = stored_type != StoredType::Other;
            return Some(if is_image { Obstacle::Unsupported } else { Obstacle::MediaType });
        }
        let is_lenient = rule.is_none() && !self.vault.has_strict_images();
        let has_fallback = is_lenient && stored_type != StoredType::Resizable;
        (has_fallback && store.rejection(&self.file, variant).is_some()).then_some(Obstacle::Failed)
    }

    /// Returns whether the response is a website's page or error page, whose query is meant for its scripts.
    fn is_page(&self) -> bool {
        let is_website = self.vault.is_site() || self.vault.route().is_some();
        self.status != StatusCode::OK || (is_website && self.stored_type() == StoredType::Html)
    }

    fn stored_type(&self) -> StoredType {
        self.file.media.as_ref().map_or(StoredType::Resizable, classify)
    }
}

/// Returns the variant that a signed URL's token fixes. It only narrows access, so the signature need not be valid.
fn fixed_variant(token: &str) -> Option<ImageOptions> {
    // Parsing allocates, and most tokens have no such field.
    token.contains("~i").then(|| LinkToken::unverified(token)?.image).flatten()
}

/// Returns whether a stored type leaves it to the file's first bytes whether the worker decodes it.
pub(in crate::edge) fn may_be_undecodable(media: &MediaType) -> bool {
    classify(media) != StoredType::Resizable
}

fn classify(media: &MediaType) -> StoredType {
    match canonical(media.essence()) {
        "text/html" => StoredType::Html,
        "image/svg+xml" => StoredType::Svg,
        name if RESIZABLE_TYPES.contains(&name) || media.is_generic() => StoredType::Resizable,
        name if name.starts_with("image/") => StoredType::OtherImage,
        _ => StoredType::Other,
    }
}

fn not_resizable(rule: VariantOnly, obstacle: Obstacle) -> ServeError {
    let rule = match rule {
        VariantOnly::SignedUrl => "this signed URL serves only a resized image",
        VariantOnly::StrictVault => "a URL with image options serves only a resized image here",
    };
    let message = format!("{rule}, but {}", obstacle.cause_and_remedy());
    ServeError::new(Code::ImageNotResizable, message)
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
            ("image/jpeg; charset=binary", StoredType::Resizable),
            ("IMAGE/JPG;charset=UTF-8", StoredType::Resizable),
            ("image/pjpeg", StoredType::Resizable),
            ("image/x-png", StoredType::Resizable),
            ("application/octet-stream", StoredType::Resizable),
            ("image/x-icon", StoredType::OtherImage),
            ("image/heic", StoredType::OtherImage),
            ("image/svg+xml; charset=utf-8", StoredType::Svg),
            ("application/pdf", StoredType::Other),
            ("text/html", StoredType::Html),
        ] {
            assert_eq!(classify(&MediaType::declared(stored).unwrap()), expected, "{stored}");
        }
    }
}
