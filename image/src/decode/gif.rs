//! GIF sources.

use std::io::Read as _;

use ::gif::{ColorOutput, DecodeOptions, MemoryLimit};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, codec_error, damaged};
use crate::{color::ColorSpace, orientation::Orientation, raster::Raster};

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let mut options = DecodeOptions::new();
    options.set_color_output(ColorOutput::RGBA);
    options.allow_unknown_blocks(true);
    // The process has its own limit.
    options.set_memory_limit(MemoryLimit::Unlimited);
    // A file with all of its pixels may lack the terminator of its last block.
    let mut decoder = options.read_info(source.chain(&[0][..])).map_err(codec_error)?;
    let frame = decoder.next_frame_info().map_err(codec_error)?;
    let frame = frame.ok_or_else(|| damaged("it has no frame"))?;
    let left = usize::from(frame.left);
    let top = usize::from(frame.top);
    let frame_size = checked_size(frame.width.into(), frame.height.into(), max_pixels)?;

    // A frame may cover only part of the canvas. If it extends beyond the canvas, the canvas grows.
    let width = usize::from(decoder.width()).max(left + frame_size.width as usize);
    let height = usize::from(decoder.height()).max(top + frame_size.height as usize);
    let size = checked_size(width, height, max_pixels)?;

    let mut frame_bytes = vec![0; decoder.buffer_size()];
    decoder.read_into_buffer(&mut frame_bytes).map_err(codec_error)?;
    let mut canvas = vec![0; size.pixels() * 4];
    for (index, row) in frame_bytes.chunks_exact(frame_size.width as usize * 4).enumerate() {
        let start = ((top + index) * width + left) * 4;
        canvas[start..start + row.len()].copy_from_slice(row);
    }
    Ok(Decoded {
        raster: Raster::from_rgba(size, canvas),
        stored_size: size,
        orientation: Orientation::default(),
        // Chromium ignores a GIF's profile.
        color_space: ColorSpace::Srgb,
    })
}
