//! The orientation of a stored image.

use crate::raster::{Raster, Size};

const ORIENTATION_TAG: usize = 0x0112;
const TYPE_SHORT: usize = 3;
const ENTRY_BYTES: usize = 12;

/// The steps that turn a stored image upright. The stored image is mirrored first, then transposed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Orientation {
    mirrors_x: bool,
    mirrors_y: bool,
    transposes: bool,
}

impl Orientation {
    /// Reads the orientation. Missing or invalid EXIF data means upright, as in browsers.
    pub(crate) fn from_exif(exif: Option<&[u8]>) -> Self {
        Self::from_exif_value(exif.and_then(orientation_value).unwrap_or(1))
    }

    /// Reads an AVIF's properties: counterclockwise quarter turns, and then a mirror that is vertical (0) or horizontal (1).
    pub(crate) fn from_heif(quarter_turns: u8, mirror: Option<u8>) -> Self {
        let values = match mirror {
            None => [1, 8, 3, 6],
            Some(0) => [4, 5, 2, 7],
            Some(_) => [2, 7, 4, 5],
        };
        Self::from_exif_value(values[usize::from(quarter_turns % 4)])
    }

    fn from_exif_value(value: usize) -> Self {
        Self {
            mirrors_x: matches!(value, 2 | 3 | 7 | 8),
            mirrors_y: matches!(value, 3 | 4 | 6 | 7),
            transposes: matches!(value, 5..=8),
        }
    }

    /// Turns a stored image upright.
    pub(crate) fn apply(self, stored: Raster) -> Raster {
        if self == Self::default() {
            return stored;
        }
        let size = self.turn(stored.size);
        let width = stored.size.width as usize;
        let height = stored.size.height as usize;
        let pixels = stored.pixels();
        let mut bytes = Vec::with_capacity(stored.bytes.len());
        for row in 0..size.height as usize {
            for column in 0..size.width as usize {
                let x = if self.transposes { row } else { column };
                let y = if self.transposes { column } else { row };
                let x = if self.mirrors_x { width - 1 - x } else { x };
                let y = if self.mirrors_y { height - 1 - y } else { y };
                bytes.extend_from_slice(&pixels[y * width + x]);
            }
        }
        Raster { size, channels: stored.channels, bytes }
    }

    /// Converts a stored size to the upright size, or back.
    pub(crate) fn turn(self, size: Size) -> Size {
        if self.transposes { Size { width: size.height, height: size.width } } else { size }
    }
}

/// Finds the orientation in the first TIFF directory. Nothing else is parsed, so damaged maker notes do not matter.
fn orientation_value(exif: &[u8]) -> Option<usize> {
    // Some PNG encoders keep JPEG's prefix.
    let tiff = exif.strip_prefix(b"Exif\0\0").unwrap_or(exif);
    let is_big_endian = tiff.starts_with(b"MM");
    let number = |offset: usize, length: usize| {
        let bytes = tiff.get(offset..)?.get(..length)?.iter();
        let append = |value: usize, byte: &u8| (value << 8) | usize::from(*byte);
        Some(if is_big_endian { bytes.fold(0, append) } else { bytes.rfold(0, append) })
    };
    let directory = number(4, 4)?;
    let mut entries = (0..number(directory, 2)?).map(|index| directory + 2 + index * ENTRY_BYTES);
    let entry = entries.find(|&entry| number(entry, 2) == Some(ORIENTATION_TAG))?;
    // Chromium ignores a value of another type.
    if number(entry + 2, 2)? == TYPE_SHORT { number(entry + 8, 2) } else { None }
}
