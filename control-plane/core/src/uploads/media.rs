//! The media type of an upload, and whether `uploads.allow` and `uploads.deny` accept it.

use wcdn_config::Uploads;
use wcdn_site::media_type::{
    Format, MARKUP, MediaType, TextEncoding, can_run_scripts, is_in_range, is_misdeclared_text,
    is_text, of_extension,
};
use wcdn_store::files::media_type;

use crate::refusal::Refusal;

/// The configured allow and deny lists of media types.
#[derive(Debug)]
pub(super) struct MediaRules {
    allow: Vec<String>,
    deny: Vec<String>,
}

/// Number of leading bytes used to detect the type. Many SVG images have licences and comments before their first tag.
pub(super) const SNIFF_LEN: usize = MARKUP;

/// The type of an accepted upload, before its charset is checked against all of its bytes.
#[derive(Debug)]
pub(super) struct DetectedType {
    media: MediaType,
    /// The type that the first bytes indicate. `None` if `media` must not follow a rename.
    sniffed: Option<MediaType>,
    /// Whether the bytes are compressed, and so cannot confirm a charset.
    is_encoded: bool,
}

const TEXT_PLAIN: &str = "text/plain; charset=utf-8";
const APPLICATION_JSON: &str = "application/json";

impl MediaRules {
    pub(super) fn new(config: &Uploads) -> Self {
        Self {
            allow: config.allow.iter().map(ToString::to_string).collect(),
            deny: config.deny.iter().map(ToString::to_string).collect(),
        }
    }

    /// Chooses the type of a file: the declared one, else that of its extension, else that of its first bytes.
    ///
    /// The rules always apply to the bytes. A declared type or an extension makes them pass only if their format can
    /// hold that type, and is skipped if the rules exclude it.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(super) fn choose_type(
        &self,
        prefix: &[u8],
        declared: &str,
        name: &str,
    ) -> Result<DetectedType, Refusal> {
        let prefix = &prefix[..prefix.len().min(SNIFF_LEN)];
        let format = Format::of(prefix);
        let detected = format.detected();
        let is_text = is_text(prefix);
        let declared = MediaType::declared(declared).filter(|media| {
            !(media.is_generic() || is_text && is_misdeclared_text(name, media.essence()))
        });
        let by_name = of_extension(name, is_text).and_then(MediaType::declared);
        let allowed_by_name = by_name.as_ref().filter(|it| self.permits(it.as_str()));
        if let Some(media) = [detected, format.best()].into_iter().find(|it| self.denies(it)) {
            return Err(Refusal::MediaRefused { media: media.to_owned() });
        }
        // The bytes of plain text do not show which kind of text it is.
        let is_plain = prefix.is_empty() || ["text/plain", APPLICATION_JSON].contains(&detected);
        let kind = |media: &&MediaType| is_plain && is_kind_of_text(media.essence());
        let kind_of_text = declared.as_ref().filter(kind).or(allowed_by_name.filter(kind));
        let claimed = declared.iter().chain(&by_name).map(MediaType::as_str);
        let checked = match kind_of_text {
            Some(media) => media.as_str(),
            None if self.permits(detected) => detected,
            None => self.allowed_type_of(&format, claimed).unwrap_or(detected),
        };
        if !self.permits(checked) {
            return Err(Refusal::MediaRefused { media: checked.to_owned() });
        }
        self.check_type_for_name(if declared.is_some() { checked } else { detected }, name)?;
        if let Some(media) = declared.clone().filter(|media| self.permits(media.as_str())) {
            return Ok(DetectedType { media, sniffed: None, is_encoded: false });
        }
        let parse = |text: &str| {
            MediaType::declared(text).unwrap_or(MediaType::OCTET_STREAM).without_charset()
        };
        let named = media_type::for_name(format.best(), name);
        let of_content =
            [named.as_str(), format.best(), detected].into_iter().find(|it| self.permits(it));
        let media =
            allowed_by_name.cloned().unwrap_or_else(|| parse(of_content.unwrap_or(checked)));
        // A rename must not turn a file into a kind of text that the rules exclude.
        let sniffed = (!is_text || self.permits(TEXT_PLAIN)).then(|| parse(detected));
        Ok(DetectedType { media, sniffed, is_encoded: false })
    }

    /// Returns an allowed type that the content can have, preferring those in `claimed`.
    fn allowed_type_of<'a>(
        &self,
        format: &Format,
        claimed: impl Iterator<Item = &'a str>,
    ) -> Option<&'a str> {
        let mut claimed = claimed.filter(|media| format.can_be(media));
        // A range such as `application/*` is not meant to admit XHTML.
        let is_allowed =
            |media: &&str| self.permits(media) && (!can_run_scripts(media) || self.lists(media));
        claimed.find(is_allowed).or_else(|| format.types().find(is_allowed))
    }

    /// Checks the type that an upload URL has selected. If the rules exclude it, [`Self::choose_type`] stores another one, which
    /// the URL has not checked.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`] if the type is denied, or its replacement could run scripts.
    pub(super) fn check_selected_type(
        &self,
        prefix: &[u8],
        selected: &str,
        name: &str,
    ) -> Result<(), Refusal> {
        if self.permits(selected) {
            return Ok(());
        }
        let replacement = self.choose_type(prefix, selected, name)?.media;
        if self.denies(selected) || can_run_scripts(replacement.as_str()) {
            return Err(Refusal::MediaRefused { media: selected.to_owned() });
        }
        Ok(())
    }

    /// Returns whether `uploads.allow` has an entry for exactly this type.
    fn lists(&self, media: &str) -> bool {
        self.allow.iter().any(|range| !range.ends_with('*') && is_in_range(media, range))
    }

    fn denies(&self, media: &str) -> bool {
        self.deny.iter().any(|range| is_in_range(media, range))
    }

    fn permits(&self, media: &str) -> bool {
        let is_allowed =
            self.allow.is_empty() || self.allow.iter().any(|range| is_in_range(media, range));
        is_allowed && !self.denies(media)
    }

    /// Checks a rename of a version with the stored type `media`. It must not change the served type to an excluded one.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    pub(super) fn check_renamed_type(
        &self,
        media: &str,
        from: &str,
        to: &str,
    ) -> Result<(), Refusal> {
        self.check_type_for_name(media, to)?;
        let served = media_type::for_name(media, to);
        // An imported file may have no type.
        let is_changed = !served.is_empty() && served != media_type::for_name(media, from);
        if is_changed && !self.permits(&served) {
            return Err(Refusal::MediaRefused { media: served });
        }
        Ok(())
    }

    /// Checks that content of type `media` may have this name, which can change the type it is served as.
    ///
    /// # Errors
    /// [`Refusal::MediaRefused`].
    fn check_type_for_name(&self, media: &str, name: &str) -> Result<(), Refusal> {
        let media = media_type::for_name(media, name);
        if self.denies(&media) { Err(Refusal::MediaRefused { media }) } else { Ok(()) }
    }
}

impl DetectedType {
    /// Prevents promotion of a generic `declared` type to HTML or SVG, unless `name` has the matching extension. Many form libraries
    /// declare that type for every file.
    pub(super) fn without_promotion(self, declared: &str, name: Option<&str>) -> Self {
        let is_markup = |essence: &str| essence == "text/html" || essence.ends_with("xml");
        let by_name = name.and_then(|name| of_extension(name, true));
        match MediaType::declared(declared).is_some_and(|it| it.is_generic()) {
            true if is_markup(self.media.essence()) && !by_name.is_some_and(is_markup) => {
                Self { media: MediaType::OCTET_STREAM, sniffed: None, ..self }
            }
            true if name.is_none() => Self { sniffed: None, ..self },
            _ => self,
        }
    }

    pub(super) fn encoded(self, is_encoded: bool) -> Self {
        Self { is_encoded, ..self }
    }

    /// Whether [`Self::media_type_to_store`] depends on the encoding of the whole file.
    pub(super) fn needs_text_encoding(&self) -> bool {
        let is_text = |media: &MediaType| is_kind_of_text(media.essence());
        self.media.takes_charset() || self.sniffed.as_ref().is_some_and(is_text)
    }

    /// Returns the value to store for a version called `name`. See [`media_type::for_name`].
    pub(super) fn media_type_to_store(
        &self,
        prefix: &[u8],
        encoding: TextEncoding,
        name: &str,
    ) -> String {
        let media = if self.is_encoded {
            self.media.clone()
        } else {
            self.media.with_charset_for(prefix, encoding)
        };
        if self.sniffed.is_none() && !name.is_empty() {
            return media_type::to_final_type(media.as_str());
        }
        // A type that comes from the extension is not stored if possible, so that it follows a rename.
        let from_bytes = self.sniffed.iter().flat_map(|sniffed| {
            let plain = media.as_str().replacen(media.essence(), "text/plain", 1);
            let sniffed = sniffed.with_charset_for(prefix, encoding).as_str().to_owned();
            [sniffed].into_iter().chain(is_text(prefix).then_some(plain))
        });
        let mut candidates =
            from_bytes.filter(|it| media_type::for_name(it, name) == media.as_str());
        candidates.next().unwrap_or_else(|| media_type::to_exact_type(media.as_str(), name))
    }
}

fn is_kind_of_text(essence: &str) -> bool {
    essence.starts_with("text/")
        || essence.ends_with("+json")
        || [APPLICATION_JSON, "application/javascript"].contains(&essence)
}

#[cfg(test)]
mod tests;
