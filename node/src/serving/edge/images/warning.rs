//! Reasons that a response is not the variant that its URL requests.

use http::{HeaderName, HeaderValue};
use wcdn_types::image::ImageParameter;

/// The response header that names the reason.
pub(in crate::edge) const X_IMAGE_WARNING: HeaderName = HeaderName::from_static("x-image-warning");

/// The way in which a successful response differs from the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) enum ImageWarning {
    /// The response is the original, with its metadata.
    Original(Obstacle),
    /// The variant ignores an invalid option.
    Ignored(ImageParameter),
}

/// A reason that a file has no variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) enum Obstacle {
    ResizingOff,
    MediaType,
    ContentEncoding,
    NoTransform,
    /// The bytes have a format that the worker does not decode.
    Unsupported,
    /// The file is damaged or too large, and has a type whose original is sent instead of an error.
    Failed,
    /// The file has such a type, and the edge does not verify content.
    Unverified,
}

impl ImageWarning {
    pub(in crate::edge) fn header_value(self) -> HeaderValue {
        HeaderValue::from_static(match self {
            Self::Original(Obstacle::ResizingOff) => "original; reason=resizing-off",
            Self::Original(Obstacle::MediaType) => "original; reason=media-type",
            Self::Original(Obstacle::ContentEncoding) => "original; reason=content-encoding",
            Self::Original(Obstacle::NoTransform) => "original; reason=no-transform",
            Self::Original(Obstacle::Unsupported) => "original; reason=unsupported",
            Self::Original(Obstacle::Failed) => "original; reason=failed",
            Self::Original(Obstacle::Unverified) => "original; reason=unverified",
            Self::Ignored(ImageParameter::Width) => "ignored; option=width",
            Self::Ignored(ImageParameter::Height) => "ignored; option=height",
            Self::Ignored(ImageParameter::Fit) => "ignored; option=fit",
            Self::Ignored(ImageParameter::Format) => "ignored; option=format",
        })
    }

    /// Returns sentences for `wcdn cache explain`.
    pub(in crate::edge) fn describe(self) -> String {
        match self {
            Self::Original(obstacle) => format!(
                "The edge ignores the image options and sends the original with its metadata, \
                 because {}.",
                obstacle.cause_and_remedy()
            ),
            Self::Ignored(parameter) => format!(
                "The edge ignores the invalid {}; use {}.",
                parameter.as_str(),
                parameter.expected()
            ),
        }
    }
}

impl Obstacle {
    pub(in crate::edge) fn cause_and_remedy(self) -> &'static str {
        match self {
            Self::ResizingOff => "resizing is off; the owner can enable it with --resize-images",
            Self::MediaType => {
                "the file is not a raster image; if it is one, upload it with its media type"
            }
            Self::ContentEncoding => "the file has a Content-Encoding; upload it without one",
            Self::NoTransform => "the file's Cache-Control has no-transform; remove that directive",
            Self::Failed => {
                "the image is damaged or too large to resize; the edge's log has the cause"
            }
            Self::Unverified => "the edge's verify.mode is off; the operator can enable it",
            Self::Unsupported => {
                "the file has an unsupported format, such as HEIC, BigTIFF, or TIFF with a palette, \
                 YCbCr or gray with alpha; upload a JPEG, PNG, WebP, AVIF or RGB TIFF image"
            }
        }
    }
}
