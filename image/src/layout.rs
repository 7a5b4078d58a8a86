//! The part of a source that a job shows, and the size of its output.

use wcdn_resize::{Fit, Frame, FramedJob, MAX_DIMENSION};

use crate::{orientation::Orientation, raster::Size};

const MAX_SIZE: Size = Size { width: MAX_DIMENSION, height: MAX_DIMENSION };

/// The geometry of one job. All sizes are in the stored orientation, because rotation comes last.
#[derive(Clone, Copy)]
pub(crate) struct Layout {
    stored: Size,
    /// The centered part of the source that the output shows.
    pub(crate) crop: Size,
    pub(crate) output: Size,
}

impl Layout {
    pub(crate) fn new(request: FramedJob, stored: Size, orientation: Orientation) -> Self {
        let frame = request.frame.unwrap_or(Frame { height: u32::MAX, fit: Fit::Contain });
        let bounds = Size { width: request.job.width.max(1), height: frame.height.max(1) };
        let upright = orientation.turn(stored);
        let crop = match frame.fit {
            Fit::Contain => upright,
            Fit::Cover => largest_inside(bounds, upright),
        };
        let output = match frame.fit {
            // The crop is rounded to whole pixels, so scaling it could miss the bounds by one.
            Fit::Cover if fits_inside(bounds, crop) => bounds,
            Fit::Cover | Fit::Contain => shrink(crop, bounds),
        };
        let output = shrink(output, MAX_SIZE);
        Self { stored, crop: orientation.turn(crop), output: orientation.turn(output) }
    }

    /// Returns the size of the crop in a raster that the decoder may have reduced.
    pub(crate) fn crop_in(self, raster: Size) -> Size {
        Size {
            width: scale(self.crop.width, raster.width, self.stored.width),
            height: scale(self.crop.height, raster.height, self.stored.height),
        }
    }
}

fn fits_inside(size: Size, bounds: Size) -> bool {
    size.width <= bounds.width && size.height <= bounds.height
}

fn shrink(size: Size, bounds: Size) -> Size {
    if fits_inside(size, bounds) { size } else { largest_inside(size, bounds) }
}

/// Returns the largest size inside `bounds` that has the aspect ratio of `shape`.
fn largest_inside(shape: Size, bounds: Size) -> Size {
    let height = scale(shape.height, bounds.width, shape.width);
    if height <= bounds.height {
        return Size { width: bounds.width, height };
    }
    Size { width: scale(shape.width, bounds.height, shape.height), height: bounds.height }
}

/// Multiplies a length by a fraction, and rounds it to at least one pixel.
fn scale(length: u32, numerator: u32, denominator: u32) -> u32 {
    let denominator = u64::from(denominator);
    let scaled = (u64::from(length) * u64::from(numerator) + denominator / 2) / denominator;
    u32::try_from(scaled).unwrap_or(u32::MAX).max(1)
}
