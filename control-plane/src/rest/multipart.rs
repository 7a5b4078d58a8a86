//! Forms with files (RFC 7578), read as they come: of a part no more is held than its head, or one piece.
//!
//! ```text
//! --MARK\r\n   name: value\r\n …   \r\n   bytes   \r\n--MARK\r\n   …   \r\n--MARK--
//! ```
//!
//! The parser that axum has takes in all that has come before it gives any of it, which a fast client makes a whole file.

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

/// A form under way.
pub(super) struct Form {
    body: BodyDataStream,
    /// How long it may bring nothing.
    patience: Duration,
    parser: Parser,
    /// Number of parts read so far.
    parts: usize,
}

/// What a part says of itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FormPart {
    pub(super) name: String,
    /// If it is a file.
    pub(super) file_name: Option<String>,
    /// Empty if it does not say.
    pub(super) media_type: String,
}

/// What of a form has come, and was not given yet.
#[derive(Debug)]
struct Parser {
    held: BytesMut,
    /// What stands before a part, and behind the last one, with the line break that belongs to it.
    mark: Vec<u8>,
    place: Place,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Before the first part: nothing of it matters.
    Preamble,
    /// Behind a mark.
    Marked,
    Head,
    Bytes,
    End,
}

/// What comes next.
#[derive(Debug, PartialEq, Eq)]
enum Next {
    /// It is not known before more has come.
    More,
    Part(FormPart),
    Bytes(Bytes),
    /// The part has no more bytes.
    PartEnds,
    End,
}

/// It is no form, or breaks its rules.
#[derive(Debug, PartialEq, Eq)]
struct Malformed(&'static str);

/// Bytes of the head of a part, and of the text of a field.
const MAX_HEAD: usize = 8 << 10;
const MAX_TEXT: usize = 8 << 10;

/// The longest mark (RFC 2046 §5.1.1).
const MAX_MARK: usize = 70;

const FORM: &str = "multipart/form-data";

impl Form {
    /// The form that a body is.
    ///
    /// # Errors
    /// If it says to be something else.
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

    /// The next part; none behind the last. What nobody read of the one before is left out.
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

    /// The bytes of the part, as they come.
    pub(super) fn bytes(&mut self) -> impl Stream<Item = Result<Bytes, Refusal>> + Send + '_ {
        stream::unfold(self, |form| async move {
            match form.next().await {
                Ok(Next::Bytes(bytes)) => Some((Ok(bytes), form)),
                Ok(_) => None,
                Err(refusal) => Some((Err(refusal), form)),
            }
        })
    }

    /// The text of the part.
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

    /// Whatever comes next but [`Next::More`].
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

/// What tells the parts of a form apart, by the type of its body.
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
        // The first mark may stand at the very beginning.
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

    /// What stands before the next mark, as far as that is known; none if it is nothing.
    fn until_mark(&mut self) -> Option<Bytes> {
        let known = match memmem::find(&self.held, &self.mark) {
            Some(at) => at,
            // The last of it may be the beginning of one.
            None => (self.held.len() + 1).saturating_sub(self.mark.len()),
        };
        (known > 0).then(|| self.held.split_to(known).freeze())
    }

    /// What follows a mark: a part, or the end.
    fn behind_mark(&mut self) -> Result<Option<Place>, Malformed> {
        if self.held.starts_with(b"--") {
            return Ok(Some(Place::End));
        }
        let padding = self.held.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        match self.held.get(padding..padding + 2) {
            Some(b"\r\n") => {
                // The line break stays: with it a head that is empty ends as others do.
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

/// What the head of a part says.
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
