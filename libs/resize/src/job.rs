//! Resize jobs, their limits and their results.

use std::time::Duration;

use bytes::Bytes;

/// Version of the output's appearance. It is part of each variant's ETag, so a new value discards all cached variants.
pub const PIPELINE_VERSION: u8 = 1;

/// Version of the set of files that the worker can resize. An edge does not rely on the rejection of a peer with a lower one.
pub const DECODER_VERSION: u32 = 2;

/// Maximum width and height of an output, which is WebP's limit.
pub const MAX_DIMENSION: u32 = 16_383;

/// Maximum size of an output.
pub const MAX_OUTPUT_BYTES: usize = 32 << 20;

/// The format of an output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// JPEG. Transparent areas become white.
    Jpeg,
    /// PNG.
    Png,
    /// Lossy WebP.
    Webp,
}

impl Format {
    /// Returns the value of the `Content-Type` header.
    pub const fn media_type(self) -> &'static str {
        match self {
            Self::Jpeg => "image/jpeg",
            Self::Png => "image/png",
            Self::Webp => "image/webp",
        }
    }
}

/// A format that the worker decodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceFormat {
    /// JPEG.
    Jpeg,
    /// PNG.
    Png,
    /// WebP.
    Webp,
    /// GIF.
    Gif,
    /// Windows bitmap.
    Bmp,
    /// Windows icon.
    Ico,
    /// AVIF.
    Avif,
    /// JPEG XL.
    JpegXl,
    /// TIFF, except BigTIFF.
    Tiff,
}

impl SourceFormat {
    /// Detects the format from the start of a file. 64 bytes are enough.
    pub fn detect(first_bytes: &[u8]) -> Option<Self> {
        match first_bytes {
            [0xff, 0xd8, 0xff, ..] => Some(Self::Jpeg),
            [0x89, b'P', b'N', b'G', ..] => Some(Self::Png),
            [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some(Self::Webp),
            [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => Some(Self::Gif),
            [a, b, c, d, b'f', b't', b'y', b'p', ..] => {
                let box_size = u32::from_be_bytes([*a, *b, *c, *d]) as usize;
                // Any of the brands in the box may name the format.
                let mut brands = first_bytes.as_chunks().0.iter().take(box_size / 4);
                brands.any(|brand| brand == b"avif").then_some(Self::Avif)
            }
            [0xff, 0x0a, ..] | [0, 0, 0, 12, b'J', b'X', b'L', b' ', ..] => Some(Self::JpegXl),
            [b'I', b'I', 42, 0, ..] | [b'M', b'M', 0, 42, ..] => Some(Self::Tiff),
            // These signatures are short, so the next fields must be plausible too.
            [b'B', b'M', rest @ ..] => {
                let header_size = u32::from_le_bytes(*rest.get(12..)?.first_chunk()?);
                (12..=124).contains(&header_size).then_some(Self::Bmp)
            }
            [0, 0, 1, 0, 1..=255, 0, _, _, _, _, 0 | 1, 0, ..] => Some(Self::Ico),
            _ => None,
        }
    }
}

/// Returns whether the start of a file indicates a format that the worker decodes.
pub fn is_supported(first_bytes: &[u8]) -> bool {
    SourceFormat::detect(first_bytes).is_some()
}

/// The requested output format. The discriminants are part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    /// JPEG.
    Jpeg = 0,
    /// PNG.
    Png = 1,
    /// WebP.
    Webp = 2,
    /// The source's format. A GIF, BMP or ICO gives PNG, an AVIF or JPEG XL gives WebP, and a TIFF follows [`Self::JpegOrPng`].
    Source = 3,
    /// PNG if any pixel is transparent, otherwise JPEG.
    JpegOrPng = 4,
}

/// A request for one variant of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Job {
    /// Maximum width of the upright image. A narrower image keeps its size.
    pub width: u32,
    /// The output format.
    pub target: Target,
}

/// How an image is scaled to a width and a height. Neither mode enlarges or distorts it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fit {
    /// The whole image fits inside the width and the height, without padding.
    Contain,
    /// The upright image is cropped about its center to the ratio of the width to the height.
    /// A small source keeps that ratio at a smaller size.
    Cover,
}

/// A height limit, which forms a box with the job's width.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Frame {
    /// Maximum height of the upright image.
    pub height: u32,
    /// How the image is scaled to the box.
    pub fit: Fit,
}

/// A job with an optional frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FramedJob {
    /// The width and the output format.
    pub job: Job,
    /// The height and the fit. Without a frame, the height follows from the width.
    pub frame: Option<Frame>,
}

impl From<Job> for FramedJob {
    fn from(job: Job) -> Self {
        Self { job, frame: None }
    }
}

/// The result of a successful job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// An upright sRGB image without metadata.
    Resized {
        /// The format of `bytes`.
        format: Format,
        /// The encoded image.
        bytes: Bytes,
    },
    /// The source has a format that the worker does not decode.
    PassThrough,
}

/// The reason that a job failed. The messages may be shown to viewers.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResizeError {
    /// The source cannot be decoded. A retry would fail too.
    #[error("the image is damaged: {0}")]
    Damaged(String),
    /// The job exceeds the pixel, memory, CPU or output limit. A retry would fail too.
    #[error("the image is too large to resize: {0}")]
    TooLarge(String),
    /// The worker did not get enough CPU time before the deadline.
    #[error("resizing timed out because the edge is busy; retry later")]
    Deadline,
    /// The worker failed for a reason unrelated to the source.
    #[error("image resizing is unavailable: {0}")]
    Unavailable(String),
}

impl ResizeError {
    /// Returns the error for a failed allocation in the worker.
    pub fn out_of_memory() -> Self {
        Self::TooLarge("it exceeds the memory limit".to_owned())
    }
}

/// The resources that one job may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of pixels in a source.
    pub max_pixels: u64,
    /// Address space of each worker process.
    pub memory_bytes: u64,
    /// CPU time. The kernel counts whole seconds, so a job may get up to one more.
    pub cpu_time: Duration,
    /// Elapsed time, including the time that the worker waits for a CPU.
    pub deadline: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_pixels: 210_000_000,
            memory_bytes: 512 << 20,
            cpu_time: Duration::from_secs(10),
            deadline: Duration::from_secs(30),
        }
    }
}
