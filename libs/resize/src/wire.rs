//! The worker's arguments, and the messages on its standard input and output. Numbers are big-endian.
//!
//! A request is a target (`u8`), a width (`u32`), a length (`u64`) and the source.
//! A frame may precede it: a fit (`u8`, distinct from every target) and a height (`u32`).
//! A response is a status (`u8`), a length (`u64`) and either an image or an error message.

use std::io::{self, BufRead, Read, Write};

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::job::{
    Fit, Format, Frame, FramedJob, Job, MAX_OUTPUT_BYTES, Outcome, ResizeError, Target,
};

/// Version of this protocol. Version 2 added frames.
pub const PROTOCOL_VERSION: u8 = 2;

/// Exit status of a worker that does not accept its arguments.
pub const EXIT_USAGE: u8 = 2;

/// Exit status of a worker that panics.
pub const EXIT_PANIC: i32 = 101;

const CONTAIN: u8 = 0x80;
const COVER: u8 = 0x81;

const JPEG: u8 = 0;
const PNG: u8 = 1;
const WEBP: u8 = 2;
const PASS_THROUGH: u8 = 3;
const DAMAGED: u8 = 4;
const TOO_LARGE: u8 = 5;

const MAX_MESSAGE_BYTES: usize = 200;

/// The settings that a worker receives as arguments.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Maximum number of pixels in a source.
    pub max_pixels: u64,
    /// Maximum address space.
    pub memory_bytes: u64,
    /// CPU time of each job.
    pub cpu_seconds: u64,
    /// Whether the worker yields the CPU to every other process.
    pub has_idle_priority: bool,
}

impl Settings {
    /// Parses the arguments. Returns `None` if they are invalid or for a later version.
    pub fn from_arguments(arguments: &[String]) -> Option<Self> {
        let [version, max_pixels, memory_bytes, cpu_seconds, has_idle_priority] = arguments else {
            return None;
        };
        // An upgrade replaces this program while the previous edge is still running.
        if version.parse::<u8>().ok()? > PROTOCOL_VERSION {
            return None;
        }
        Some(Self {
            max_pixels: max_pixels.parse().ok()?,
            memory_bytes: memory_bytes.parse().ok()?,
            cpu_seconds: cpu_seconds.parse().ok()?,
            has_idle_priority: has_idle_priority.parse().ok()?,
        })
    }

    pub(crate) fn to_arguments(self) -> [String; 5] {
        [
            PROTOCOL_VERSION.to_string(),
            self.max_pixels.to_string(),
            self.memory_bytes.to_string(),
            self.cpu_seconds.to_string(),
            self.has_idle_priority.to_string(),
        ]
    }
}

/// Reads the frame of the next job, if it has one.
pub fn read_frame(input: &mut impl BufRead) -> io::Result<Option<Frame>> {
    let fit = match input.fill_buf()?.first() {
        Some(&CONTAIN) => Fit::Contain,
        Some(&COVER) => Fit::Cover,
        _ => return Ok(None),
    };
    input.consume(1);
    let height = u32::from_be_bytes(read_array(input)?);
    Ok(Some(Frame { height, fit }))
}

/// Reads the next job and its source. Fails with `UnexpectedEof` if the edge has closed the pipe.
pub fn read_request(input: &mut impl Read) -> io::Result<(Job, Vec<u8>)> {
    let target = match u8::from_be_bytes(read_array(input)?) {
        0 => Target::Jpeg,
        1 => Target::Png,
        2 => Target::Webp,
        3 => Target::Source,
        4 => Target::JpegOrPng,
        _ => return Err(io::ErrorKind::InvalidData.into()),
    };
    let width = u32::from_be_bytes(read_array(input)?);
    let length = u64::from_be_bytes(read_array(input)?);
    let mut source = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    input.read_exact(&mut source)?;
    Ok((Job { width, target }, source))
}

/// Writes the result of a job.
pub fn write_response(
    output: &mut impl Write,
    result: &Result<Outcome, ResizeError>,
) -> io::Result<()> {
    let (status, body): (u8, &[u8]) = match result {
        Ok(Outcome::Resized { format: Format::Jpeg, bytes }) => (JPEG, &bytes[..]),
        Ok(Outcome::Resized { format: Format::Png, bytes }) => (PNG, &bytes[..]),
        Ok(Outcome::Resized { format: Format::Webp, bytes }) => (WEBP, &bytes[..]),
        Ok(Outcome::PassThrough) => (PASS_THROUGH, &[]),
        Err(ResizeError::Damaged(message)) => (DAMAGED, message.as_bytes()),
        Err(ResizeError::TooLarge(message)) => (TOO_LARGE, message.as_bytes()),
        Err(error) => return Err(io::Error::other(error.clone())),
    };
    output.write_all(&[status])?;
    output.write_all(&(body.len() as u64).to_be_bytes())?;
    output.write_all(body)?;
    output.flush()
}

pub(crate) async fn write_request(
    output: &mut (impl AsyncWrite + Unpin),
    FramedJob { job, frame }: FramedJob,
    source: &[Bytes],
) -> io::Result<()> {
    let length: u64 = source.iter().map(|chunk| chunk.len() as u64).sum();
    let mut header = Vec::new();
    if let Some(frame) = frame {
        header.push(match frame.fit {
            Fit::Contain => CONTAIN,
            Fit::Cover => COVER,
        });
        header.extend(frame.height.to_be_bytes());
    }
    header.push(job.target as u8);
    header.extend(job.width.to_be_bytes());
    header.extend(length.to_be_bytes());
    output.write_all(&header).await?;
    for chunk in source {
        output.write_all(chunk).await?;
    }
    Ok(())
}

/// Reads the result of a job. The worker has parsed untrusted input, so its response is untrusted too.
pub(crate) async fn read_response(
    input: &mut (impl AsyncRead + Unpin),
) -> io::Result<Result<Outcome, ResizeError>> {
    let status = input.read_u8().await?;
    let length = usize::try_from(input.read_u64().await?).unwrap_or(usize::MAX);
    if length > MAX_OUTPUT_BYTES {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut body = vec![0; length];
    input.read_exact(&mut body).await?;
    Ok(match status {
        JPEG => Ok(Outcome::Resized { format: Format::Jpeg, bytes: body.into() }),
        PNG => Ok(Outcome::Resized { format: Format::Png, bytes: body.into() }),
        WEBP => Ok(Outcome::Resized { format: Format::Webp, bytes: body.into() }),
        PASS_THROUGH => Ok(Outcome::PassThrough),
        DAMAGED => Err(ResizeError::Damaged(printable(&body))),
        TOO_LARGE => Err(ResizeError::TooLarge(printable(&body))),
        _ => return Err(io::ErrorKind::InvalidData.into()),
    })
}

fn read_array<const N: usize>(input: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    input.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Reduces a codec's message to one short line of ASCII, which is safe in logs and headers.
fn printable(message: &[u8]) -> String {
    let start = message.iter().copied().take(MAX_MESSAGE_BYTES);
    start.filter(|byte| byte.is_ascii_graphic() || *byte == b' ').map(char::from).collect()
}
