//! JPEG sources, which are reduced while they are decoded.

mod reduction;
mod thirds;

use wcdn_resize::{FramedJob, ResizeError};
use zune_jpeg::{
    JpegDecoder, JpegScale,
    errors::DecodeErrors,
    zune_core::{bytestream::ZCursor, colorspace::ColorSpace as Samples, options::DecoderOptions},
};

use super::decoded::{Decoded, checked_size, codec_error, damaged, truncated};
use crate::{
    color::{ColorModel, ColorSpace},
    layout::Layout,
    orientation::Orientation,
    raster::{Channels, Raster},
};

type Decoder<'a> = JpegDecoder<ZCursor<&'a [u8]>>;

const END_OF_IMAGE: [u8; 2] = [0xff, 0xd9];
const RESTART: [u8; 2] = [0xff, 0xd0];

/// Arbitrary scan data for a few blocks.
const FILLER: [u8; 1024] = [0x55; 1024];

pub(super) fn decode(
    source: &[u8],
    request: FramedJob,
    max_pixels: u64,
) -> Result<Decoded, ResizeError> {
    let mut decoder = decoder(source);
    // Decoding reports an error in the headers.
    let has_several_scans =
        decoder.decode_headers().is_ok() && decoder.buffers_all_coefficients() == Some(true);
    if has_several_scans || has_end_marker(&mut decoder, source) {
        return decode_file(source, request, max_pixels);
    }
    // Half of a marker would swallow the next byte.
    let source = source.strip_suffix(&[0xff]).unwrap_or(source);
    // The decoders fill missing rows with gray, and do not report them. A file has all of its pixels if more data changes none.
    let decoded = decode_file(&[source, &END_OF_IMAGE].concat(), request, max_pixels)?;
    // Arithmetic coding omits its final zeros, and a file may be cut just before a restart marker.
    let longer = [source, &[0, 0], &FILLER, &RESTART, &FILLER, &END_OF_IMAGE].concat();
    match decode_file(&longer, request, max_pixels) {
        Ok(other) if other.raster.bytes == decoded.raster.bytes => Ok(decoded),
        Ok(_) | Err(ResizeError::Damaged(_)) => Err(truncated()),
        Err(error) => Err(error),
    }
}

fn decode_file(source: &[u8], request: FramedJob, max_pixels: u64) -> Result<Decoded, ResizeError> {
    let mut decoder = decoder(source);
    let headers = decoder.decode_headers();
    // Unlike the other decoder, this one keeps the first of several EXIF segments, as browsers do.
    let orientation = Orientation::from_exif(decoder.exif().map(Vec::as_slice));
    match headers {
        Ok(()) => {}
        Err(DecodeErrors::Format(message)) if message.contains("not a power of two") => {
            return thirds::decode(source, request, orientation, max_pixels);
        }
        Err(error) => return Err(codec_error(error)),
    }
    let (width, height) = decoder.dimensions().ok_or_else(|| damaged("it has no dimensions"))?;
    let stored_size = checked_size(width, height, max_pixels)?;
    let (model, samples) = match decoder.input_colorspace() {
        Some(Samples::CMYK | Samples::YCCK) => (ColorModel::Cmyk, Samples::CMYK),
        Some(Samples::Luma) => (ColorModel::Gray, Samples::RGBA),
        // The decoder cannot add a fourth channel to these.
        Some(Samples::RGB) => (ColorModel::Rgb, Samples::RGB),
        _ => (ColorModel::Rgb, Samples::RGBA),
    };
    let profile = decoder.icc_profile().unwrap_or_default();
    let color_space = ColorSpace::from_icc(&profile, model).unwrap_or_default();
    let is_ended = has_end_marker(&mut decoder, source);

    let divisor = reduction::divisor(stored_size, Layout::new(request, stored_size, orientation));
    let scale = match divisor {
        1 => None,
        2 => Some(JpegScale::Half),
        4 => Some(JpegScale::Quarter),
        _ => Some(JpegScale::Eighth),
    };
    decoder.set_options(decoder.options().jpeg_set_out_colorspace(samples).jpeg_set_scale(scale));
    let bytes = decoder.decode().map_err(codec_error)?;
    // A progressive file has all rows after its first scans. The others only add detail.
    if !is_ended && decoder.buffered_output_rows().is_some_and(|rows| rows < height) {
        return Err(truncated());
    }

    let divisor = divisor as usize;
    let size = checked_size(width.div_ceil(divisor), height.div_ceil(divisor), max_pixels)?;
    let raster = match samples {
        Samples::CMYK => Raster { size, channels: Channels::InvertedCmyk, bytes },
        Samples::RGB => Raster::from_samples(size, 3, bytes),
        _ => Raster { size, channels: Channels::Opaque, bytes },
    };
    Ok(Decoded { raster, stored_size, orientation, color_space })
}

fn decoder(source: &[u8]) -> Decoder<'_> {
    let options = DecoderOptions::default()
        // Panoramas exceed the default dimensions.
        .set_max_width(usize::from(u16::MAX))
        .set_max_height(usize::from(u16::MAX))
        // Cameras write small irregularities that strict mode rejects.
        .set_strict_mode(false);
    JpegDecoder::new_with_options(ZCursor::new(source), options)
}

/// Returns whether an end marker follows the headers. An earlier one belongs to the EXIF thumbnail.
fn has_end_marker(decoder: &mut Decoder<'_>, source: &[u8]) -> bool {
    let scan_start = decoder.inner_reader().position().unwrap_or(0);
    memchr::memmem::rfind(source, &END_OF_IMAGE).is_some_and(|end| end as u64 >= scan_start)
}
