//! A decoder for the `aws-chunked` content encoding.
//!
//! ```text
//! SIZE[;chunk-signature=HEX] CRLF  data CRLF     any number of times
//! 0[;chunk-signature=HEX] CRLF
//! [x-amz-checksum-NAME:VALUE CRLF]  [x-amz-trailer-signature:HEX CRLF]  CRLF
//! ```
//!
//! Data is returned as slices of the input, before its chunk is verified. The size of a chunk therefore costs no memory, and is
//! bounded only by the declared length of the body.

#[cfg(test)]
mod tests;

use std::fmt;

use aws_lc_rs::digest;
use bytes::Bytes;
use data_encoding::HEXLOWER;
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};

use super::sigv4::{Signer, sha256_hex};

/// Maximum size of a chunk header in bytes. A signed one has at most 99.
const MAX_HEADER: usize = 256;

/// Maximum size of everything after the last chunk's header, in bytes.
const MAX_TRAILER: usize = 1 << 10;

const EMPTY_SHA256: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
const TRAILER_SIGNATURE: &str = "x-amz-trailer-signature";

/// An incremental decoder. Its output is valid only if [`Self::finish`] succeeds.
pub struct ChunkDecoder {
    state: State,
    /// The incomplete line or trailer section.
    buffer: Vec<u8>,
    /// The part of the declared length that no chunk has claimed yet.
    unclaimed: u64,
    trailer: Option<&'static str>,
    chain: Option<SignatureChain>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Header,
    Data {
        left: u64,
    },
    /// Before the line break that follows the data.
    DataEnd,
    Trailer,
}

/// The signatures of a body. Each one covers a chunk and the signature before it.
struct SignatureChain {
    signer: Signer,
    previous: String,
    /// The signature in the current chunk's header.
    current: String,
    /// The digest of the current chunk.
    sha256: digest::Context,
    signs_trailer: bool,
}

impl ChunkDecoder {
    /// Creates a decoder for unsigned chunks with `size` bytes in total, followed by the trailer with this name, if any.
    pub fn new(size: u64, trailer: Option<&'static str>) -> Self {
        Self { state: State::Header, buffer: Vec::new(), unclaimed: size, trailer, chain: None }
    }

    /// Requires a signature for each chunk, and optionally for the trailer. `seed` is the signature of the request.
    pub fn signed(self, signer: Signer, seed: &str, signs_trailer: bool) -> Self {
        let (previous, current) = (seed.to_owned(), String::new());
        let sha256 = digest::Context::new(&digest::SHA256);
        let chain = SignatureChain { signer, previous, current, sha256, signs_trailer };
        Self { chain: Some(chain), ..self }
    }

    /// Consumes `input` up to the end of the next piece of data, and returns that piece. Returns `None` once `input` is empty.
    ///
    /// # Errors
    /// The framing, the length or a signature is wrong.
    pub fn decode(&mut self, input: &mut Bytes) -> S3Result<Option<Bytes>> {
        while !input.is_empty() {
            match self.state {
                State::Data { left } => return Ok(Some(self.take_data(input, left))),
                State::Header | State::DataEnd => self.take_line(input)?,
                State::Trailer if self.buffer.len() + input.len() > MAX_TRAILER => {
                    return Err(bad_trailer(format!("it is longer than {MAX_TRAILER} bytes")));
                }
                State::Trailer => self.buffer.extend_from_slice(&std::mem::take(input)),
            }
        }
        Ok(None)
    }

    /// Ends the input, and returns the value of the trailer.
    ///
    /// # Errors
    /// The body is truncated, or its trailer is missing, unexpected or wrongly signed.
    pub fn finish(self) -> S3Result<Option<String>> {
        let is_terminated = self.buffer == b"\r\n" || self.buffer.ends_with(b"\n\r\n");
        if self.state != State::Trailer || !is_terminated {
            return Err(S3Code::IncompleteBody.error("the aws-chunked body is truncated"));
        }
        let section = str::from_utf8(&self.buffer).map_err(|_| bad_trailer("it is not UTF-8"))?;
        // minio-go ends the checksum with a bare LF, followed by an empty line.
        let mut lines = section.lines().filter(|line| !line.is_empty());
        let mut field = |name: &str| {
            let field = lines.next().and_then(|line| line.split_once(':'));
            let field = field.filter(|(found, _)| found.eq_ignore_ascii_case(name));
            field
                .map(|(_, value)| value.trim())
                .ok_or_else(|| bad_trailer(format!("it has no {name}")))
        };
        let value = self.trailer.map(&mut field).transpose()?;
        if let Some(chain) = self.chain.filter(|chain| chain.signs_trailer) {
            let signed = self.trailer.zip(value).map(|(name, value)| format!("{name}:{value}\n"));
            let digest = sha256_hex(signed.unwrap_or_default().as_bytes());
            chain.verify("AWS4-HMAC-SHA256-TRAILER", &digest, field(TRAILER_SIGNATURE)?)?;
        }
        if lines.next().is_some() {
            return Err(bad_trailer("it has a field that x-amz-trailer does not announce"));
        }
        Ok(value.map(str::to_owned))
    }

    fn take_data(&mut self, input: &mut Bytes, left: u64) -> Bytes {
        let data = input.split_to(input.len().min(usize::try_from(left).unwrap_or(usize::MAX)));
        if let Some(chain) = &mut self.chain {
            chain.sha256.update(&data);
        }
        let left = left - data.len() as u64;
        self.state = if left == 0 { State::DataEnd } else { State::Data { left } };
        data
    }

    fn take_line(&mut self, input: &mut Bytes) -> S3Result<()> {
        let length = memchr::memchr(b'\n', input).map_or(input.len(), |end| end + 1);
        if self.buffer.len() + length > MAX_HEADER {
            return Err(bad_chunk(format!("a line is longer than {MAX_HEADER} bytes")));
        }
        self.buffer.extend_from_slice(&input.split_to(length));
        if !self.buffer.ends_with(b"\n") {
            return Ok(());
        }
        let line = std::mem::take(&mut self.buffer);
        let line = line.strip_suffix(b"\r\n").and_then(|line| str::from_utf8(line).ok());
        match (self.state, line) {
            (State::Header, Some(header)) => self.start_chunk(header),
            (State::DataEnd, Some("")) => self.end_chunk(State::Header),
            _ => Err(bad_chunk("a chunk's header or data is not followed by CRLF")),
        }
    }

    fn start_chunk(&mut self, header: &str) -> S3Result<()> {
        let (size, extension) = header.split_once(';').unwrap_or((header, ""));
        let size = u64::from_str_radix(size, 16).ok().filter(|_| !size.starts_with('+'));
        let size = size.ok_or_else(|| bad_chunk("a chunk's size is not a hexadecimal number"))?;
        if let Some(chain) = &mut self.chain {
            let signature = extension.strip_prefix("chunk-signature=");
            signature
                .ok_or_else(|| bad_chunk("a chunk has no signature"))?
                .clone_into(&mut chain.current);
        }
        if size > self.unclaimed || (size == 0 && self.unclaimed > 0) {
            return Err(S3Code::IncompleteBody
                .error("the sizes of the chunks do not add up to x-amz-decoded-content-length"));
        }
        self.unclaimed -= size;
        if size == 0 {
            return self.end_chunk(State::Trailer);
        }
        self.state = State::Data { left: size };
        Ok(())
    }

    fn end_chunk(&mut self, next: State) -> S3Result<()> {
        if let Some(chain) = &mut self.chain {
            let sha256 =
                std::mem::replace(&mut chain.sha256, digest::Context::new(&digest::SHA256));
            let digests = format!("{EMPTY_SHA256}\n{}", HEXLOWER.encode(sha256.finish().as_ref()));
            chain.verify("AWS4-HMAC-SHA256-PAYLOAD", &digests, &chain.current)?;
            std::mem::swap(&mut chain.previous, &mut chain.current);
        }
        self.state = next;
        Ok(())
    }
}

impl fmt::Debug for ChunkDecoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChunkDecoder").field("state", &self.state).finish_non_exhaustive()
    }
}

impl SignatureChain {
    fn verify(&self, algorithm: &str, digests: &str, signature: &str) -> S3Result<()> {
        if self.signer.verify(algorithm, &format!("{}\n{digests}", self.previous), signature) {
            return Ok(());
        }
        Err(S3Code::SignatureDoesNotMatch
            .error("the signature of a chunk or of the trailer does not match its content"))
    }
}

fn bad_chunk(cause: impl fmt::Display) -> S3Error {
    S3Code::InvalidRequest.error(format!("the aws-chunked body is invalid: {cause}"))
}

fn bad_trailer(cause: impl fmt::Display) -> S3Error {
    S3Code::MalformedTrailerError.error(format!("the body's trailer is invalid: {cause}"))
}
