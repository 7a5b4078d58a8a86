//! The factor by which a JPEG is reduced while it is decoded.

use crate::{layout::Layout, raster::Size};

/// Maximum number of pixels that are decoded only to leave detail for the resampler. Each needs up to 10 bytes.
const MAX_DETAIL_PIXELS: usize = 12_500_000;

/// Returns 1, 2, 4 or 8.
///
/// The decoder's reduction causes aliasing, so the last factor of two is left to the resampler unless that takes much memory.
pub(super) fn divisor(stored: Size, Layout { crop, output, .. }: Layout) -> u32 {
    let ratio = (crop.width / output.width).min(crop.height / output.height);
    let with_detail = largest_divisor(ratio / 2);
    if stored.pixels() / with_detail.pow(2) as usize <= MAX_DETAIL_PIXELS {
        with_detail
    } else {
        largest_divisor(ratio)
    }
}

fn largest_divisor(limit: u32) -> u32 {
    1 << limit.clamp(1, 8).ilog2()
}
