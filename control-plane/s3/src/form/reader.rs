//! A reader for upload forms, which buffers the fields and streams the file.

use std::{collections::BTreeMap, convert::Infallible, pin::pin, sync::mpsc, task::Poll};

use bytes::Bytes;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::{HeaderMap, header::CONTENT_TYPE};
use multer::{Field, Multipart};
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};

use crate::{auth::body::ByteStream, headers};

/// Maximum number of bytes before the file's content, including boundaries and part headers.
const MAX_PREFIX: usize = 20 << 10;

/// Maximum length of the file's name in bytes.
const MAX_FILE_NAME: usize = 1 << 10;

/// The variable that stands for the file's name.
const FILE_NAME_VARIABLE: &str = "${filename}";

/// The fields that authenticate the form. They are never expanded.
pub(super) const SIGNATURE_FIELDS: [&str; 5] =
    ["policy", "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature"];

/// Text fields by lowercase name.
pub(super) type Fields = BTreeMap<String, String>;

/// A form that was read up to the content of its file. Fields after the file are ignored.
pub(super) struct Form {
    /// With `${filename}` expanded.
    pub(super) fields: Fields,
    pub(super) file: ByteStream,
}

/// The parser's input. The parser buffers all input that is ready, so it gets one piece at a time, when it needs more.
struct Input {
    body: ByteStream,
    /// Bytes that were received, but not passed to the parser yet.
    pending: Bytes,
    /// How many more bytes the parser may get before the file's content. `None` once that has started.
    allowance: Option<usize>,
    parser: mpsc::SyncSender<Bytes>,
}

impl Form {
    pub(super) async fn read(request_headers: &HeaderMap, body: ByteStream) -> S3Result<Self> {
        let content_type = headers::text(request_headers, CONTENT_TYPE).unwrap_or_default();
        let boundary = multer::parse_boundary(content_type).map_err(|_| {
            S3Code::PreconditionFailed.error("a POST to a bucket must be multipart/form-data")
        })?;
        let (parser, pieces) = mpsc::sync_channel(1);
        // No waker is needed, because `Input::parse` polls again after it has sent a piece.
        let pieces = stream::poll_fn(move |_| match pieces.try_recv() {
            Ok(piece) => Poll::Ready(Some(Ok::<Bytes, Infallible>(piece))),
            Err(_) => Poll::Pending,
        });
        let mut multipart = Multipart::new(pieces, boundary);
        let mut input = Input { body, pending: Bytes::new(), allowance: Some(MAX_PREFIX), parser };
        let mut fields = Fields::new();
        while let Some(part) = input.parse(multipart.next_field()).await? {
            let name = part.name().unwrap_or_default().to_ascii_lowercase();
            if name == "file" {
                expand_file_name(&mut fields, part.file_name().unwrap_or_default())?;
                return Ok(Self { fields, file: input.stream_file(part) });
            }
            let invalid = |problem: &str| {
                S3Code::InvalidArgument.error(format!("the field {name:?} {problem}"))
            };
            let value = String::from_utf8(input.parse(part.bytes()).await?.into());
            if fields.insert(name.clone(), value.map_err(|_| invalid("is not UTF-8"))?).is_some() {
                return Err(invalid("is repeated"));
            }
        }
        Err(S3Code::InvalidArgument.error("the form needs a field named file"))
    }
}

impl Input {
    /// Runs one step of the parser, with as much input as it needs.
    async fn parse<T>(&mut self, step: impl Future<Output = multer::Result<T>>) -> S3Result<T> {
        let mut step = pin!(step);
        loop {
            if let Some(parsed) = step.as_mut().now_or_never() {
                return parsed.map_err(malformed);
            }
            let piece = self.next_piece().await?;
            self.parser.try_send(piece).map_err(malformed)?;
        }
    }

    async fn next_piece(&mut self) -> S3Result<Bytes> {
        if self.allowance == Some(0) {
            return Err(S3Code::MaxPostPreDataLengthExceededError
                .error(format!("the fields before the file are larger than {MAX_PREFIX} bytes")));
        }
        if self.pending.is_empty() {
            let next = self.body.next().await;
            self.pending = next.ok_or_else(|| malformed("it ends before its last boundary"))??;
        }
        let length = self.pending.len().min(self.allowance.unwrap_or(usize::MAX));
        self.allowance = self.allowance.map(|allowance| allowance - length);
        Ok(self.pending.split_to(length))
    }

    fn stream_file(self, file: Field<'static>) -> ByteStream {
        let state = (Self { allowance: None, ..self }, Box::new(file));
        let content = stream::try_unfold(state, |(mut input, mut file)| async move {
            let bytes = input.parse(file.chunk()).await?;
            Ok(bytes.map(|bytes| (bytes, (input, file))))
        });
        content.boxed()
    }
}

/// Replaces `${filename}` in the fields. Some browsers send a whole path, of which only the last segment is used.
fn expand_file_name(fields: &mut Fields, path: &str) -> S3Result<()> {
    let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
    if name.len() > MAX_FILE_NAME {
        let message = format!("the name of the file is longer than {MAX_FILE_NAME} bytes");
        return Err(S3Code::InvalidArgument.error(message));
    }
    // The client is not authenticated yet, so the size is checked before anything is allocated.
    let mut inserted = 0;
    for (_, value) in
        fields.iter_mut().filter(|(field, _)| !SIGNATURE_FIELDS.contains(&field.as_str()))
    {
        inserted += value.matches(FILE_NAME_VARIABLE).count() * name.len();
        if inserted > MAX_PREFIX {
            return Err(S3Code::MaxPostPreDataLengthExceededError.error(format!(
                "{FILE_NAME_VARIABLE} adds more than {MAX_PREFIX} bytes to the fields"
            )));
        }
        *value = value.replace(FILE_NAME_VARIABLE, name);
    }
    Ok(())
}

fn malformed(cause: impl std::fmt::Display) -> S3Error {
    S3Code::MalformedPOSTRequest.error(format!("the multipart form is invalid: {cause}"))
}
