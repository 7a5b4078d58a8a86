//! Uncompressed images.

/// Dimensions in pixels.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Size {
    pub(crate) width: u32,
    pub(crate) height: u32,
}

impl Size {
    pub(crate) fn pixels(self) -> usize {
        self.width as usize * self.height as usize
    }
}

/// The meaning of a pixel's four bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Channels {
    /// Red, green, blue and 255.
    Opaque,
    /// Red, green, blue and alpha, not premultiplied.
    Transparent,
    /// Cyan, magenta, yellow and black as JPEG stores them, where 255 means no ink.
    InvertedCmyk,
}

/// An image with four bytes per pixel. With a single layout, the SIMD resampler is compiled only once.
pub(crate) struct Raster {
    pub(crate) size: Size,
    pub(crate) channels: Channels,
    pub(crate) bytes: Vec<u8>,
}

impl Raster {
    /// Wraps RGBA pixels. Many files have an alpha channel that they do not use.
    pub(crate) fn from_rgba(size: Size, bytes: Vec<u8>) -> Self {
        let mut raster = Self { size, channels: Channels::Opaque, bytes };
        if raster.pixels().iter().any(|pixel| pixel[3] != u8::MAX) {
            raster.channels = Channels::Transparent;
        }
        raster
    }

    /// Converts pixels that have `samples` bytes each. See [`widen`] for their layouts.
    pub(crate) fn from_samples(size: Size, samples: usize, source: Vec<u8>) -> Self {
        if samples == 4 {
            return Self::from_rgba(size, source);
        }
        let mut bytes = vec![0; size.pixels() * 4];
        widen(&source, samples, &mut bytes);
        Self::from_rgba(size, bytes)
    }

    pub(crate) fn pixels(&self) -> &[[u8; 4]] {
        self.bytes.as_chunks().0
    }

    pub(crate) fn pixels_mut(&mut self) -> &mut [[u8; 4]] {
        self.bytes.as_chunks_mut().0
    }
}

/// Copies pixels to `rgba`. They are gray, gray with alpha, RGB or RGBA, for 1 to 4 `samples`.
pub(crate) fn widen(source: &[u8], samples: usize, rgba: &mut [u8]) {
    match samples {
        1 => map_pixels(source, rgba, |[gray]| [gray, gray, gray, u8::MAX]),
        2 => map_pixels(source, rgba, |[gray, alpha]| [gray, gray, gray, alpha]),
        3 => map_pixels(source, rgba, |[red, green, blue]| [red, green, blue, u8::MAX]),
        _ => rgba.copy_from_slice(source),
    }
}

fn map_pixels<const N: usize>(
    source: &[u8],
    rgba: &mut [u8],
    to_rgba: impl Fn([u8; N]) -> [u8; 4],
) {
    for (from, to) in source.as_chunks().0.iter().zip(rgba.as_chunks_mut().0) {
        *to = to_rgba(*from);
    }
}

/// Multiplies two samples, where 255 represents 1.
pub(crate) fn multiply(left: u8, right: u8) -> u8 {
    u8::try_from((u16::from(left) * u16::from(right) + 127) / 255).unwrap_or(u8::MAX)
}
