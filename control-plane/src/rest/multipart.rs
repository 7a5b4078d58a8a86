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
use wcdn_proto::codec::MAX_ENTRIES;

use self::disposition::Disposition;
use super::error::Problem;
use crate::{calls::parse::entries, refusal::Refusal};

/// A streaming reader of a multipart form.
pub(super) struct Form {
    body: BodyDataStream,
    /// Idle timeout for reading the body.
    patience: Duration,
    parser: Parser,
    /// Number of parts read so far.
    parts: usize,
}

/// The headers of one part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FormPart {
    pub(super) name: String,
    /// Present if the part is a file.
    pub(super) file_name: Option<String>,
    /// Empty if the part declares none.
    pub(super) media_type: String,
}

/// An incremental parser, with the input that it has not consumed yet.
#[derive(Debug)]
struct Parser {
    held: BytesMut,
    /// The boundary delimiter, including its leading line break.
    mark: Vec<u8>,
    place: Place,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Before the first part. This input is ignored.
    Preamble,
    /// Just after a boundary.
    Marked,
    Head,
    Bytes,
    End,
}

/// One output of the parser.
#[derive(Debug, PartialEq, Eq)]
enum Next {
    /// More input is needed.
    More,
    Part(FormPart),
    Bytes(Bytes),
    /// The current part is complete.
    PartEnds,
    End,
}

/// A syntax error in the form.
#[derive(Debug, PartialEq, Eq)]
struct Malformed(&'static str);

/// Maximum size in bytes of a part's headers, and of a text field.
const MAX_HEAD: usize = 8 << 10;
const MAX_TEXT: usize = 8 << 10;

/// Maximum boundary length (RFC 2046 §5.1.1).
const MAX_MARK: usize = 70;

const FORM: &str = "multipart/form-data";

impl Form {
    /// Starts reading a request body as a form.
    ///
    /// # Errors
    /// If the body is compressed or has another content type.
    pub(super) fn new(
        headers: &HeaderMap,
        body: Body,
        patience: Duration,
    ) -> Result<Self, Problem> {
        if headers.get_all(CONTENT_ENCODING).iter().any(|how| how != "identity") {
            return Err(Problem::Packed);
        }
        let kind = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let mark = kind.and_then(mark).ok_or(Problem::MediaType { wanted: FORM })?;
        Ok(Self { body: body.into_data_stream(), patience, parser: Parser::new(&mark), parts: 0 })
    }

    /// Returns the next part, or `None` after the last. Skips any unread bytes of the previous part.
    pub(super) async fn part(&mut self) -> Result<Option<FormPart>, Refusal> {
        loop {
            match self.next().await? {
                Next::Part(part) if self.parts == MAX_ENTRIES => {
                    return Err(entries::too_many(&part.name));
                }
                Next::Part(part) => {
                    self.parts += 1;
                    return Ok(Some(part));
                }
                Next::End => return Ok(None),
                Next::More | Next::Bytes(_) | Next::PartEnds => {}
            }
        }
    }

    /// Streams the body of the current part.
    pub(super) fn bytes(&mut self) -> impl Stream<Item = Result<Bytes, Refusal>> + Send + '_ {
        stream::unfold(self, |form| async move {
            match form.next().await {
                Ok(Next::Bytes(bytes)) => Some((Ok(bytes), form)),
                Ok(_) => None,
                Err(refusal) => Some((Err(refusal), form)),
            }
        })
    }

    /// Reads the current part as text.
    pub(super) async fn text(&mut self, name: &str) -> Result<String, Refusal> {
        let mut text = Vec::new();
        while let Next::Bytes(bytes) = self.next().await? {
            text.extend_from_slice(&bytes);
            if text.len() > MAX_TEXT {
                let problem = format!(
                    "is larger than {MAX_TEXT} bytes; to send it as a file, give the part a filename"
                );
                return Err(Refusal::invalid(name, problem));
            }
        }
        String::from_utf8(text).map_err(|_| Refusal::invalid(name, "is not valid UTF-8"))
    }

    /// Reads input until the parser yields something other than [`Next::More`].
    async fn next(&mut self) -> Result<Next, Refusal> {
        loop {
            match self.parser.next() {
                Ok(Next::More) => {}
                Ok(next) => return Ok(next),
                Err(Malformed(problem)) => return Err(Refusal::invalid("body", problem)),
            }
            match timeout(self.patience, self.body.next()).await {
                Ok(Some(Ok(bytes))) => self.parser.held.extend_from_slice(&bytes),
                Ok(None | Some(Err(_))) | Err(_) => return Err(Refusal::UploadBroken),
            }
        }
    }
}

/// Extracts the boundary from a `Content-Type` value.
fn mark(kind: &str) -> Option<String> {
    let (essence, parameters) = kind.split_once(';')?;
    if !essence.trim().eq_ignore_ascii_case(FORM) {
        return None;
    }
    let mark = parameters.split(';').find_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("boundary").then(|| value.trim().trim_matches('"'))
    })?;
    (1..=MAX_MARK).contains(&mark.len()).then(|| mark.to_owned())
}

impl Parser {
    fn new(mark: &str) -> Self {
        // The first boundary may start the body without a preceding line break.
        let held = BytesMut::from(&b"\r\n"[..]);
        Self { held, mark: format!("\r\n--{mark}").into_bytes(), place: Place::Preamble }
    }

    fn next(&mut self) -> Result<Next, Malformed> {
        loop {
            match self.place {
                Place::Preamble if self.is_at_mark() => self.pass_mark(),
                Place::Preamble => {
                    if self.until_mark().is_none() {
                        return Ok(Next::More);
                    }
                }
                Place::Marked => match self.behind_mark()? {
                    Some(place) => self.place = place,
                    None => return Ok(Next::More),
                },
                Place::Head => {
                    let Some(end) = memmem::find(&self.held, b"\r\n\r\n") else {
                        let is_long = self.held.len() > MAX_HEAD;
                        return if is_long { Err(LONG_HEAD) } else { Ok(Next::More) };
                    };
                    let head = self.held.split_to(end);
                    self.held.advance(4);
                    self.place = Place::Bytes;
                    return part(&head).map(Next::Part);
                }
                Place::Bytes => {
                    if self.is_at_mark() {
                        self.pass_mark();
                        return Ok(Next::PartEnds);
                    }
                    return Ok(self.until_mark().map_or(Next::More, Next::Bytes));
                }
                Place::End => return Ok(Next::End),
            }
        }
    }

    fn is_at_mark(&self) -> bool {
        self.held.starts_with(&self.mark)
    }

    fn pass_mark(&mut self) {
        self.held.advance(self.mark.len());
        self.place = Place::Marked;
    }

    /// Takes the buffered bytes that are certain to precede the next boundary, if there are any.
    fn until_mark(&mut self) -> Option<Bytes> {
        let known = match memmem::find(&self.held, &self.mark) {
            Some(at) => at,
            // The end of the buffer may be the start of a boundary.
            None => (self.held.len() + 1).saturating_sub(self.mark.len()),
        };
        (known > 0).then(|| self.held.split_to(known).freeze())
    }

    /// Determines whether a boundary starts a part or ends the form.
    fn behind_mark(&mut self) -> Result<Option<Place>, Malformed> {
        if self.held.starts_with(b"--") {
            return Ok(Some(Place::End));
        }
        let padding = self.held.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        match self.held.get(padding..padding + 2) {
            Some(b"\r\n") => {
                // Keep the line break, so that an empty header block ends like any other.
                self.held.advance(padding);
                Ok(Some(Place::Head))
            }
            None if self.held.len() <= MAX_HEAD => Ok(None),
            _ => Err(Malformed(
                "is not a valid multipart form: a line break is missing after a boundary",
            )),
        }
    }
}

const LONG_HEAD: Malformed = Malformed("has a part whose headers are too long");

/// Parses the headers of a part.
fn part(head: &[u8]) -> Result<FormPart, Malformed> {
    let head = std::str::from_utf8(head).map_err(|_| {
        Malformed("has a part whose headers are not valid UTF-8; file names must be UTF-8")
    })?;
    let value = |wanted: &str| {
        head.split("\r\n").find_map(|line| {
            let (name, value) = line.split_once(':')?;
            name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim())
        })
    };
    let said = value("content-disposition").map(Disposition::read).unwrap_or_default();
    let name = said.name.ok_or(Malformed("has a part without a name"))?;
    let media_type = value("content-type").unwrap_or_default().to_owned();
    Ok(FormPart { name, file_name: said.file_name, media_type })
}

#[cfg(test)]
mod tests;
