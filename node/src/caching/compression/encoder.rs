//! The Brotli and gzip encoders, and their memory needs.

use std::io::{self, Read, Write};

use brotli::{CompressorWriter, Decompressor, enc::BrotliEncoderParams};
use bytes::Bytes;
use flate2::{Compression, bufread::GzDecoder, write::GzEncoder};

use crate::content::coding::Coding;

/// A coding at one compression level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Encoder {
    /// Brotli level 5.
    BrotliFast,
    /// Brotli level 11.
    BrotliBest,
    /// gzip level 6.
    Gzip,
}

const BUFFER_BYTES: usize = 16 << 10;
const MIB: u64 = 1 << 20;

impl Encoder {
    /// Returns the encoder for the first variant in a coding.
    pub(super) fn fast(coding: Coding) -> Self {
        match coding {
            Coding::Brotli => Self::BrotliFast,
            Coding::Gzip => Self::Gzip,
        }
    }

    pub(super) fn coding(self) -> Coding {
        match self {
            Self::BrotliFast | Self::BrotliBest => Coding::Brotli,
            Self::Gzip => Coding::Gzip,
        }
    }

    /// Estimates the peak memory for compressing `length` bytes, including the output buffer.
    pub(super) fn working_memory(self, length: u64) -> u64 {
        let window = 1 << window_bits(length);
        match self {
            Self::BrotliFast => 3 * MIB + 2 * window + 3 * length,
            Self::BrotliBest => 8 * MIB + 12 * window + 3 * length,
            Self::Gzip => MIB + length,
        }
    }

    /// Compresses `input`. Returns `None` if the output would exceed `limit` bytes.
    pub(super) fn compress(self, input: &[Bytes], limit: usize) -> io::Result<Option<Vec<u8>>> {
        let mut output = LimitedBuffer { bytes: Vec::with_capacity(limit), limit, is_full: false };
        let result = match self {
            Self::BrotliFast => brotli(input, &mut output, 5),
            Self::BrotliBest => brotli(input, &mut output, 11),
            Self::Gzip => gzip(input, &mut output),
        };
        if output.is_full { Ok(None) } else { result.map(|()| Some(output.bytes)) }
    }

    /// Returns the BLAKE3 digest of the decompressed bytes, of which at most `limit` are read.
    pub(super) fn decompressed_digest(self, body: &[u8], limit: u64) -> io::Result<blake3::Hash> {
        let decoder: Box<dyn Read> = match self.coding() {
            Coding::Brotli => Box::new(Decompressor::new(body, BUFFER_BYTES)),
            Coding::Gzip => Box::new(GzDecoder::new(body)),
        };
        Ok(blake3::Hasher::new().update_reader(decoder.take(limit))?.finalize())
    }
}

/// Returns the smallest Brotli window that holds the input, from 128 KiB to 4 MiB. Encoder memory grows with the window.
fn window_bits(length: u64) -> u32 {
    // Brotli reserves 16 bytes of its window.
    (length + 16).next_power_of_two().ilog2().clamp(17, 22)
}

fn brotli(input: &[Bytes], output: &mut LimitedBuffer, quality: i32) -> io::Result<()> {
    let size_hint: usize = input.iter().map(Bytes::len).sum();
    let lgwin = window_bits(size_hint as u64).cast_signed();
    let params = BrotliEncoderParams { quality, lgwin, size_hint, ..Default::default() };
    let mut encoder = CompressorWriter::with_params(output, BUFFER_BYTES, &params);
    input.iter().try_for_each(|slice| encoder.write_all(slice))?;
    encoder.finish().map(drop)
}

fn gzip(input: &[Bytes], output: &mut LimitedBuffer) -> io::Result<()> {
    let mut encoder = GzEncoder::new(output, Compression::new(6));
    input.iter().try_for_each(|slice| encoder.write_all(slice))?;
    encoder.finish().map(drop)
}

/// An output buffer that rejects writes beyond its limit, which stops the encoder early.
struct LimitedBuffer {
    bytes: Vec<u8>,
    limit: usize,
    is_full: bool,
}

impl Write for LimitedBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.is_full |= self.bytes.len() + bytes.len() > self.limit;
        if self.is_full {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.bytes.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
