//! Windows bitmaps and icons.

use std::io::Cursor;

use image::{
    ImageDecoder,
    codecs::{bmp::BmpDecoder, ico::IcoDecoder},
};
use wcdn_resize::{ResizeError, SourceFormat};

use super::{
    decoded::{Decoded, checked_size, damaged},
    png,
};
use crate::{color::ColorSpace, orientation::Orientation, raster::Raster};

const ICON_HEADER_BYTES: usize = 6;

/// An entry of an icon's directory, which describes one of its images.
type IconEntry = [u8; 16];

pub(super) fn decode_bmp(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    read(BmpDecoder::new(Cursor::new(source)).map_err(damaged)?, max_pixels)
}

/// Decodes the largest image of an icon, which is the one that browsers show.
pub(super) fn decode_icon(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let entry = largest_entry(source).ok_or_else(|| damaged("its icon directory is truncated"))?;
    let [.., a, b, c, d] = *entry;
    let image = source.get(u32::from_le_bytes([a, b, c, d]) as usize..).unwrap_or_default();
    // The icon decoder accepts only RGBA in a PNG, and ignores its color chunks.
    if SourceFormat::detect(image) == Some(SourceFormat::Png) {
        return png::decode(image, max_pixels);
    }
    // It also prefers depth to size, so it gets a directory with only this entry.
    let mut icon = source.to_vec();
    icon[4..ICON_HEADER_BYTES].copy_from_slice(&1_u16.to_le_bytes());
    icon[ICON_HEADER_BYTES..][..entry.len()].copy_from_slice(entry);
    read(IcoDecoder::new(Cursor::new(&icon[..])).map_err(damaged)?, max_pixels)
}

fn largest_entry(icon: &[u8]) -> Option<&IconEntry> {
    let ([.., low, high], entries) = icon.split_first_chunk::<ICON_HEADER_BYTES>()?;
    let count = usize::from(u16::from_le_bytes([*low, *high]));
    // Zero means 256 pixels.
    let length = |stored: u8| u32::from(stored.wrapping_sub(1)) + 1;
    let entries = entries.as_chunks().0.get(..count)?;
    entries.iter().max_by_key(|&&[width, height, _, _, _, _, depth, ..]: &&IconEntry| {
        (length(width) * length(height), depth)
    })
}

fn read(decoder: impl ImageDecoder, max_pixels: u64) -> Result<Decoded, ResizeError> {
    let (width, height) = decoder.dimensions();
    let size = checked_size(width as usize, height as usize, max_pixels)?;
    let samples = usize::from(decoder.color_type().bytes_per_pixel());
    let mut bytes = vec![0; size.pixels() * samples];
    decoder.read_image(&mut bytes).map_err(damaged)?;
    Ok(Decoded {
        raster: Raster::from_samples(size, samples, bytes),
        stored_size: size,
        orientation: Orientation::default(),
        color_space: ColorSpace::Srgb,
    })
}
