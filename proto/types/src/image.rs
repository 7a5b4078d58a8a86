//! Image options: the size and format that a URL's query or a signed URL's token requests.
//!
//! These are the requested values. Each edge rounds them to one of the variants that it computes.

mod query;

use std::{fmt, num::NonZeroU32, str::FromStr};

pub use self::query::ImageQuery;

/// The requested variant of an image. The default is the largest variant, in the original's format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ImageOptions {
    /// The width in pixels.
    pub width: Option<NonZeroU32>,
    /// The height in pixels.
    pub height: Option<NonZeroU32>,
    /// How the image fits the box. It matters only with both a width and a height.
    pub fit: ImageFit,
    /// The output format; the original's if `None`.
    pub format: Option<ImageFormat>,
}

/// How an image fits a box with another aspect ratio.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ImageFit {
    /// The whole image is scaled to fit inside the box.
    #[default]
    Contain,
    /// The image is cropped around its center to the box's aspect ratio.
    Cover,
}

/// The format of a variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageFormat {
    /// WebP if the viewer accepts it, or else PNG for a transparent image and JPEG for others.
    Auto,
    /// JPEG.
    Jpeg,
    /// PNG.
    Png,
    /// WebP.
    Webp,
}

/// The name of an image option.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageParameter {
    /// `width`.
    Width,
    /// `height`.
    Height,
    /// `fit`.
    Fit,
    /// `format`.
    Format,
}

/// An image option with an invalid value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid {} {value:?}; use {}", parameter.as_str(), parameter.expected())]
pub struct InvalidImageOption {
    /// The option.
    pub parameter: ImageParameter,
    /// The first 32 characters of the value.
    pub value: String,
}

impl ImageOptions {
    /// Checks that a crop has both of its sides.
    ///
    /// # Errors
    /// If `fit` is `cover`, and the width or the height is missing.
    pub fn check_fit(&self) -> Result<(), InvalidImageOption> {
        match self.fit == ImageFit::Cover && (self.width.is_none() || self.height.is_none()) {
            true => Err(ImageParameter::Fit.invalid(self.fit.as_str())),
            false => Ok(()),
        }
    }

    /// Parses the field of a signed URL's token. The caller checks that the text is canonical.
    pub(crate) fn from_token_field(field: &str) -> Option<Self> {
        let mut parts = field.split('_');
        parts.next().filter(|prefix| *prefix == "i")?;
        let mut options = Self::default();
        for part in parts {
            if let Ok(format) = part.parse() {
                options.format = Some(format);
            } else if let Ok(fit) = part.parse() {
                options.fit = fit;
            } else if let Some(width) = part.strip_prefix('w') {
                options.width = Some(width.parse().ok()?);
            } else {
                options.height = Some(part.strip_prefix('h')?.parse().ok()?);
            }
        }
        Some(options)
    }

    /// Writes the field of a signed URL's token, such as `i_w128_h128_cover_webp`. Defaults are omitted.
    pub(crate) fn write_token_field(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("i")?;
        if let Some(width) = self.width {
            write!(f, "_w{width}")?;
        }
        if let Some(height) = self.height {
            write!(f, "_h{height}")?;
        }
        if self.fit != ImageFit::default() {
            write!(f, "_{}", self.fit.as_str())?;
        }
        if let Some(format) = self.format {
            write!(f, "_{}", format.as_str())?;
        }
        Ok(())
    }
}

impl ImageFit {
    /// Returns the value of the `fit` parameter.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Contain => "contain",
            Self::Cover => "cover",
        }
    }
}

/// Ignores letter case.
impl FromStr for ImageFit {
    type Err = InvalidImageOption;

    fn from_str(text: &str) -> Result<Self, InvalidImageOption> {
        let mut fits = [Self::Contain, Self::Cover].into_iter();
        let fit = fits.find(|fit| fit.as_str().eq_ignore_ascii_case(text));
        fit.ok_or_else(|| ImageParameter::Fit.invalid(text))
    }
}

impl ImageFormat {
    /// Returns the value of the `format` parameter.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Jpeg => "jpeg",
            Self::Png => "png",
            Self::Webp => "webp",
        }
    }
}

/// Ignores letter case, and accepts `jpg`.
impl FromStr for ImageFormat {
    type Err = InvalidImageOption;

    fn from_str(text: &str) -> Result<Self, InvalidImageOption> {
        let name = if text.eq_ignore_ascii_case("jpg") { "jpeg" } else { text };
        let mut formats = [Self::Auto, Self::Jpeg, Self::Png, Self::Webp].into_iter();
        let format = formats.find(|format| format.as_str().eq_ignore_ascii_case(name));
        format.ok_or_else(|| ImageParameter::Format.invalid(text))
    }
}

impl ImageParameter {
    const ALL: [Self; 4] = [Self::Width, Self::Height, Self::Fit, Self::Format];

    /// Returns the name of the query parameter.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Width => "width",
            Self::Height => "height",
            Self::Fit => "fit",
            Self::Format => "format",
        }
    }

    /// Describes the valid values, for an error message.
    pub const fn expected(self) -> &'static str {
        match self {
            Self::Width | Self::Height => "a positive number of pixels",
            Self::Fit => "contain, or cover with a width and a height",
            Self::Format => "auto, webp, jpeg or png",
        }
    }

    fn invalid(self, value: &str) -> InvalidImageOption {
        InvalidImageOption { parameter: self, value: value.chars().take(32).collect() }
    }
}
