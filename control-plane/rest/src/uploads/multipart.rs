//! A streaming parser for multipart forms (RFC 7578). It buffers at most one part's headers, or one chunk.
//!
//! ```text
//! --MARK\r\n   name: value\r\n …   \r\n   bytes   \r\n--MARK\r\n   …   \r\n--MARK--
//! ```
//!
//! The parser in axum buffers all available input before it yields any. With a fast client, that is a whole file.

mod disposition;

use std::time::Duration;

use axum::body::{Body, BodyDataStream};
use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::{Stream, StreamExt as _, stream};
use http::{
    HeaderMap,
    header::{CONTENT_ENCODING, CONTENT_TYPE},
};
use memchr::memmem;
use tokio::time::timeout;
use wcdn_core::{ops::parse::entries, refusal::Refusal};
use wcdn_proto::codec::MAX_ENTRIES;

use self::disposition::ContentDisposition;
use crate::server::error::Problem;

/// A streaming reader of a multipart form.
pub(crate) struct MultipartReader {
    body: BodyDataStream,
    /// Idle timeout for reading the body.
    idle_timeout: Duration,
    parser: Parser,
    /// Number of parts read so far.
    part_count: usize,
}

/// The headers of one part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FormPart {
    pub(crate) name: String,
    /// Present if the part is a file.
    pub(crate) file_name: Option<String>,
    /// Empty if the part declares none.
    pub(crate) media_type: String,
}

/// An incremental parser, with the input that it has not consumed yet.
#[derive(Debug)]
struct Parser {
    buffer: BytesMut,
    /// The boundary delimiter, including its leading line break.
    delimiter: Vec<u8>,
    state: ParserState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ParserState {
    /// Before the first part. This input is ignored.
    Preamble,
    /// Just after a boundary.
    AfterBoundary,
    Headers,
    Body,
    End,
}

/// One output of the parser.
#[derive(Debug, PartialEq, Eq)]
enum ParseEvent {
    /// More input is needed.
    NeedMore,
    Part(FormPart),
    Bytes(Bytes),
    /// The current part is complete.
    PartEnd,
    End,
}

/// A syntax error in the form.
#[derive(Debug, PartialEq, Eq)]
struct MalformedForm(&'static str);

/// Maximum size in bytes of a part's headers, and of a text field.
const MAX_HEADER_BYTES: usize = 8 << 10;
const MAX_TEXT_BYTES: usize = 8 << 10;

/// Maximum boundary length (RFC 2046 §5.1.1).
const MAX_BOUNDARY_LEN: usize = 70;

const FORM_CONTENT_TYPE: &str = "multipart/form-data";

impl MultipartReader {
    /// Starts reading a request body as a form.
    ///
    /// # Errors
    /// If the body is compressed or has another content type.
    pub(super) fn new(
        headers: &HeaderMap,
        body: Body,
        idle_timeout: Duration,
    ) -> Result<Self, Problem> {
        if headers.get_all(CONTENT_ENCODING).iter().any(|encoding| encoding != "identity") {
            return Err(Problem::Packed);
        }
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let boundary = content_type
            .and_then(parse_boundary)
            .ok_or(Problem::MediaType { wanted: FORM_CONTENT_TYPE })?;
        Ok(Self {
            body: body.into_data_stream(),
            idle_timeout,
            parser: Parser::new(&boundary),
            part_count: 0,
        })
    }

    /// Returns the next part, or `None` after the last. Skips any unread bytes of the previous part.
    pub(crate) async fn next_part(&mut self) -> Result<Option<FormPart>, Refusal> {
        loop {
            match self.read_event().await? {
                ParseEvent::Part(part) if self.part_count == MAX_ENTRIES => {
                    return Err(entries::too_many_entries(&part.name));
                }
                ParseEvent::Part(part) => {
                    self.part_count += 1;
                    return Ok(Some(part));
                }
                ParseEvent::End => return Ok(None),
                ParseEvent::NeedMore | ParseEvent::Bytes(_) | ParseEvent::PartEnd => {}
            }
        }
    }

    /// Streams the body of the current part.
    pub(super) fn stream_part(&mut self) -> impl Stream<Item = Result<Bytes, Refusal>> + Send + '_ {
        stream::unfold(self, |form| async move {
            match form.read_event().await {
                Ok(ParseEvent::Bytes(bytes)) => Some((Ok(bytes), form)),
                Ok(_) => None,
                Err(refusal) => Some((Err(refusal), form)),
            }
        })
    }

    /// Reads the current part as text.
    pub(crate) async fn read_part_text(&mut self, name: &str) -> Result<String, Refusal> {
        let mut text = Vec::new();
        while let ParseEvent::Bytes(bytes) = self.read_event().await? {
            text.extend_from_slice(&bytes);
            if text.len() > MAX_TEXT_BYTES {
                let problem = format!(
                    "is larger than {MAX_TEXT_BYTES} bytes; to send it as a file, give the part a filename"
                );
                return Err(Refusal::invalid(name, problem));
            }
        }
        String::from_utf8(text).map_err(|_| Refusal::invalid(name, "is not valid UTF-8"))
    }

    /// Reads input until the parser yields something other than [`ParseEvent::NeedMore`].
    async fn read_event(&mut self) -> Result<ParseEvent, Refusal> {
        loop {
            match self.parser.parse_event() {
                Ok(ParseEvent::NeedMore) => {}
                Ok(next) => return Ok(next),
                Err(MalformedForm(problem)) => return Err(Refusal::invalid("body", problem)),
            }
            match timeout(self.idle_timeout, self.body.next()).await {
                Ok(Some(Ok(bytes))) => self.parser.buffer.extend_from_slice(&bytes),
                Ok(None | Some(Err(_))) | Err(_) => return Err(Refusal::UploadBroken),
            }
        }
    }
}

/// Extracts the boundary from a `Content-Type` value.
fn parse_boundary(content_type: &str) -> Option<String> {
    let (essence, parameters) = content_type.split_once(';')?;
    if !essence.trim().eq_ignore_ascii_case(FORM_CONTENT_TYPE) {
        return None;
    }
    let boundary = parameters.split(';').find_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("boundary").then(|| value.trim().trim_matches('"'))
    })?;
    (1..=MAX_BOUNDARY_LEN).contains(&boundary.len()).then(|| boundary.to_owned())
}

impl Parser {
    fn new(boundary: &str) -> Self {
        // The first boundary may start the body without a preceding line break.
        let buffer = BytesMut::from(&b"\r\n"[..]);
        Self {
            buffer,
            delimiter: format!("\r\n--{boundary}").into_bytes(),
            state: ParserState::Preamble,
        }
    }

    fn parse_event(&mut self) -> Result<ParseEvent, MalformedForm> {
        loop {
            match self.state {
                ParserState::Preamble if self.is_at_boundary() => self.skip_boundary(),
                ParserState::Preamble => {
                    if self.take_until_boundary().is_none() {
                        return Ok(ParseEvent::NeedMore);
                    }
                }
                ParserState::AfterBoundary => match self.state_after_boundary()? {
                    Some(state) => self.state = state,
                    None => return Ok(ParseEvent::NeedMore),
                },
                ParserState::Headers => {
                    let Some(end) = memmem::find(&self.buffer, b"\r\n\r\n") else {
                        let is_too_long = self.buffer.len() > MAX_HEADER_BYTES;
                        return if is_too_long {
                            Err(HEADERS_TOO_LONG)
                        } else {
                            Ok(ParseEvent::NeedMore)
                        };
                    };
                    let head = self.buffer.split_to(end);
                    self.buffer.advance(4);
                    self.state = ParserState::Body;
                    return parse_part_headers(&head).map(ParseEvent::Part);
                }
                ParserState::Body => {
                    if self.is_at_boundary() {
                        self.skip_boundary();
                        return Ok(ParseEvent::PartEnd);
                    }
                    return Ok(self
                        .take_until_boundary()
                        .map_or(ParseEvent::NeedMore, ParseEvent::Bytes));
                }
                ParserState::End => return Ok(ParseEvent::End),
            }
        }
    }

    fn is_at_boundary(&self) -> bool {
        self.buffer.starts_with(&self.delimiter)
    }

    fn skip_boundary(&mut self) {
        self.buffer.advance(self.delimiter.len());
        self.state = ParserState::AfterBoundary;
    }

    /// Takes the buffered bytes that are certain to precede the next boundary, if there are any.
    fn take_until_boundary(&mut self) -> Option<Bytes> {
        let safe_len = match memmem::find(&self.buffer, &self.delimiter) {
            Some(at) => at,
            // The end of the buffer may be the start of a boundary.
            None => (self.buffer.len() + 1).saturating_sub(self.delimiter.len()),
        };
        (safe_len > 0).then(|| self.buffer.split_to(safe_len).freeze())
    }

    /// Determines whether a boundary starts a part or ends the form.
    fn state_after_boundary(&mut self) -> Result<Option<ParserState>, MalformedForm> {
        if self.buffer.starts_with(b"--") {
            return Ok(Some(ParserState::End));
        }
        let padding = self.buffer.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        match self.buffer.get(padding..padding + 2) {
            Some(b"\r\n") => {
                // Keep the line break, so that an empty header block ends like any other.
                self.buffer.advance(padding);
                Ok(Some(ParserState::Headers))
            }
            None if self.buffer.len() <= MAX_HEADER_BYTES => Ok(None),
            _ => Err(MalformedForm(
                "is not a valid multipart form: a line break is missing after a boundary",
            )),
        }
    }
}

const HEADERS_TOO_LONG: MalformedForm = MalformedForm("has a part whose headers are too long");

/// Parses the headers of a part.
fn parse_part_headers(head: &[u8]) -> Result<FormPart, MalformedForm> {
    let head = std::str::from_utf8(head).map_err(|_| {
        MalformedForm("has a part whose headers are not valid UTF-8; file names must be UTF-8")
    })?;
    let value = |header_name: &str| {
        head.split("\r\n").find_map(|line| {
            let (name, value) = line.split_once(':')?;
            name.trim().eq_ignore_ascii_case(header_name).then(|| value.trim())
        })
    };
    let disposition =
        value("content-disposition").map(ContentDisposition::from_header).unwrap_or_default();
    let name = disposition.name.ok_or(MalformedForm("has a part without a name"))?;
    let media_type = value("content-type").unwrap_or_default().to_owned();
    Ok(FormPart { name, file_name: disposition.file_name, media_type })
}

#[cfg(test)]
mod tests;
