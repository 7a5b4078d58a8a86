//! Rounds a requested box to one of a bounded set, so that a file has a bounded number of variants.

use std::num::NonZeroU32;

use wcdn_resize::{Fit, Frame};
use wcdn_types::image::{ImageFit, ImageOptions};

use crate::config::images::MAX_WIDTHS;

/// The aspect ratios of crops, as the longer and the shorter side. All but the first exist in both orientations.
/// They include those that pages use most, such as 40:21 for link previews. The order is part of the disk cache's keys.
#[rustfmt::skip]
const RATIOS: [(u32, u32); 18] = [
    (1, 1), (9, 8), (5, 4), (4, 3), (7, 5), (3, 2), (8, 5), (16, 9), (40, 21),
    (2, 1), (7, 3), (8, 3), (3, 1), (7, 2), (4, 1), (5, 1), (6, 1), (8, 1),
];

/// The number of frames for each size: one for each height, and one for each crop.
pub(super) const FRAMES: usize = MAX_WIDTHS + 2 * RATIOS.len() - 1;

/// The box that a variant fits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Shape {
    pub(super) width: u32,
    pub(super) frame: Option<Frame>,
    /// The index in the configured widths of the width, or of a crop's longer side.
    pub(super) size_index: usize,
    /// Identifies the frame among those of the same size. It is below [`FRAMES`], and 0 without a frame.
    pub(super) frame_index: usize,
}

impl Shape {
    /// Rounds the requested box to the configured `widths`, which must not be empty.
    pub(super) fn select(widths: &[u32], options: &ImageOptions) -> Self {
        let width = options.width.map(NonZeroU32::get);
        let height = options.height.map(NonZeroU32::get);
        match (width, height, options.fit) {
            (Some(width), Some(height), ImageFit::Cover) => Self::cover(widths, width, height),
            _ => Self::contain(widths, width.unwrap_or(u32::MAX), height.unwrap_or(u32::MAX)),
        }
    }

    /// Rounds each side up, which leaves the image's own ratio intact. A height above the largest size is no limit.
    fn contain(widths: &[u32], width: u32, height: u32) -> Self {
        let size_index = round_up(widths, width);
        let height_index = widths.iter().position(|size| *size >= height);
        Self {
            width: widths[size_index],
            frame: height_index.map(|index| Frame { height: widths[index], fit: Fit::Contain }),
            size_index,
            frame_index: height_index.unwrap_or(0),
        }
    }

    /// Rounds the longer side up, and derives the other from the nearest ratio.
    fn cover(widths: &[u32], width: u32, height: u32) -> Self {
        let size_index = round_up(widths, width.max(height));
        let ratio_index = nearest_ratio(width.max(height), width.min(height));
        let (long_parts, short_parts) = RATIOS[ratio_index];
        let long = widths[size_index];
        let short = ((long * short_parts + long_parts / 2) / long_parts).max(1);
        let is_portrait = height > width && ratio_index > 0;
        let (width, height) = if is_portrait { (short, long) } else { (long, short) };
        Self {
            width,
            frame: Some(Frame { height, fit: Fit::Cover }),
            size_index,
            frame_index: MAX_WIDTHS + 2 * ratio_index - usize::from(is_portrait),
        }
    }
}

/// Returns the index of the first size that is at least `pixels`, or of the largest.
fn round_up(widths: &[u32], pixels: u32) -> usize {
    widths.iter().position(|size| *size >= pixels).unwrap_or(widths.len() - 1)
}

/// Returns the index of the ratio that differs from `long:short` by the smallest factor.
fn nearest_ratio(long: u32, short: u32) -> usize {
    // Two neighbors are equally near at their geometric mean. Integers give the same result on every edge.
    let is_nearer_to_first = |[first, second]: &[(u32, u32); 2]| {
        u128::from(long).pow(2) * u128::from(first.1 * second.1)
            <= u128::from(short).pow(2) * u128::from(first.0 * second.0)
    };
    RATIOS.array_windows().position(is_nearer_to_first).unwrap_or(RATIOS.len() - 1)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_types::image::ImageQuery;

    use super::*;
    use crate::config::Images;

    fn select(query: &str) -> Shape {
        Shape::select(&Images::default().widths, &ImageQuery::parse(query).unwrap().options)
    }

    #[test]
    fn a_crop_keeps_its_ratio_and_a_bound_rounds_each_side() {
        use Fit::{Contain, Cover};
        for (query, width, frame) in [
            ("width=128&height=128&fit=cover", 128, Some((128, Cover))),
            ("width=100&height=100&fit=cover", 128, Some((128, Cover))),
            ("width=100&height=101&fit=cover", 128, Some((128, Cover))),
            ("width=1200&height=630&fit=cover", 1_536, Some((806, Cover))),
            ("width=300&height=200&fit=cover", 512, Some((341, Cover))),
            ("width=1080&height=1920&fit=cover", 1_152, Some((2_048, Cover))),
            ("width=9000&height=9000&fit=cover", 2_048, Some((2_048, Cover))),
            ("width=1&height=4294967295&fit=cover", 256, Some((2_048, Cover))),
            ("width=300&height=200", 512, Some((256, Contain))),
            ("height=100&fit=cover", 2_048, Some((128, Contain))),
            ("width=100&fit=cover", 128, None),
            ("width=100&height=5000", 128, None),
            ("fit=contain", 2_048, None),
        ] {
            let shape = select(query);
            let selected = shape.frame.map(|frame| (frame.height, frame.fit));
            assert_eq!((shape.width, selected), (width, frame), "{query}");
        }
    }

    proptest! {
        #[test]
        fn a_ratio_is_within_the_documented_error(short in 300..2_000_u32, percent in 100..=800_u32) {
            let long = short * percent / 100;
            let shape = select(&format!("width={long}&height={short}&fit=cover"));
            let ratio = f64::from(shape.width) / f64::from(shape.frame.unwrap().height);
            let factor = ratio * f64::from(short) / f64::from(long);
            let limit = if percent <= 400 { 1.09 } else { 1.16 };
            prop_assert!(factor.max(1.0 / factor) < limit, "{long}x{short}: {shape:?}");
        }
    }
}
