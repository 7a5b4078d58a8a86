//! Decoders. Each checks the dimensions in the header before it allocates pixels.

mod avif;
mod bitmap;
mod decoded;
mod gif;
mod jpeg;
mod jxl;
mod png;
mod tiff;
mod webp;

use wcdn_resize::{FramedJob, ResizeError, SourceFormat};

use self::decoded::Decoded;

/// Decodes an image with enough detail for the output of `request`. An animation gives its first frame.
///
/// Returns `None` for a variety of the format that its decoder does not support.
pub(crate) fn first_frame(
    format: SourceFormat,
    source: &[u8],
    request: FramedJob,
    max_pixels: u64,
) -> Result<Option<Decoded>, ResizeError> {
    match format {
        SourceFormat::Jpeg => jpeg::decode(source, request, max_pixels).map(Some),
        SourceFormat::Png => png::decode(source, max_pixels).map(Some),
        SourceFormat::Webp => webp::decode(source, max_pixels).map(Some),
        SourceFormat::Gif => gif::decode(source, max_pixels).map(Some),
        SourceFormat::Avif => avif::decode(source, max_pixels).map(Some),
        SourceFormat::JpegXl => jxl::decode(source, max_pixels).map(Some),
        SourceFormat::Bmp => bitmap::decode_bmp(source, max_pixels).map(Some),
        SourceFormat::Ico => bitmap::decode_icon(source, max_pixels).map(Some),
        SourceFormat::Tiff => tiff::decode(source, max_pixels),
    }
}
