//! Bodies, queries and headers: read with bounds, and refused with the field named.

mod serde_text;

use std::error::Error as _;

use axum::body::{Body, HttpBody as _};
use bytes::{Bytes, BytesMut};
use http::{
    HeaderMap, Method, Uri,
    header::{CONTENT_ENCODING, CONTENT_TYPE},
    request::Parts,
};
use http_body_util::BodyExt as _;
use serde::{Deserialize, de::DeserializeOwned};
use wcdn_core::{ops::parse::entries, refusal::Refusal};
use wcdn_proto::written;

use self::serde_text::{
    message_mentions_field, query_rejection_to_problem, simplify_type_names, to_problem,
};
use super::{bodies::BudgetSpent, error::Problem};

/// Bytes of a body, where nothing else is said.
pub(crate) const BODY: usize = 1 << 20;

/// Bytes of the largest body: a hundred thousand ids.
pub(crate) const LARGE_BODY: usize = 8 << 20;

const JSON: &str = "application/json";
const TEXT: &str = "text/plain";

/// What texts say to be, also those that somebody saved from a spreadsheet.
const TEXTS: [&str; 3] = [TEXT, "text/csv", "text/tab-separated-values"];

/// How many items are wanted: 1,000 at most.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(try_from = "u32")]
pub(crate) struct Limit(pub(crate) u32);

/// Defines the query parameters of a paginated list: `cursor` and `limit`, followed by the given fields.
///
/// This is a macro because `#[serde(flatten)]` does not work with `deny_unknown_fields`.
macro_rules! list_query {
    ($(#[$($attribute:tt)*])* pub(crate) struct $name:ident { $($fields:tt)* }) => {
        #[derive(Debug, serde::Deserialize, utoipa::IntoParams)]
        #[serde(deny_unknown_fields)]
        #[into_params(parameter_in = Query)]
        $(#[$($attribute)*])*
        pub(crate) struct $name {
            /// Pagination cursor: the `next` value of the previous page.
            #[serde(default)]
            #[param(required = false)]
            pub(crate) cursor: String,
            /// Maximum number of items per page, up to 1,000. Default: 100.
            #[serde(default)]
            #[param(required = false, maximum = 1_000, value_type = u32)]
            pub(crate) limit: $crate::server::read::Limit,
            $($fields)*
        }
    };
}
pub(crate) use list_query;

list_query! {
    /// Which page of a list.
    pub(crate) struct Cursor {}
}

impl TryFrom<u32> for Limit {
    type Error = String;

    fn try_from(count: u32) -> Result<Self, String> {
        match count {
            0..=1_000 => Ok(Self(count)),
            _ => Err(format!("{count} is too large; the maximum is 1000")),
        }
    }
}

/// A query that says nothing.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Nothing {}

/// Reads a body of JSON.
///
/// # Errors
/// [`Problem`] names the field.
pub(crate) async fn json<T: DeserializeOwned>(
    head: &Parts,
    body: Body,
    most: usize,
) -> Result<T, Problem> {
    parsed(&json_bytes(head, body, most).await?)
}

/// Reads the manifest of a deploy, or the files of an estimate.
///
/// The general limit on list entries counts each field of each file, so it would reject a valid manifest. The body
/// limit is enough here, because every file has required fields and takes at most six times the memory of its JSON.
///
/// # Errors
/// [`Problem`] names the field.
pub(crate) async fn manifest<T: DeserializeOwned>(head: &Parts, body: Body) -> Result<T, Problem> {
    parse_checked(&json_bytes(head, body, LARGE_BODY).await?, |_| Ok(()))
}

async fn json_bytes(head: &Parts, body: Body, max_bytes: usize) -> Result<Bytes, Problem> {
    unpacked(&head.headers)?;
    if !is_json(head) {
        return Err(Problem::MediaType { wanted: JSON });
    }
    bytes(body, max_bytes).await
}

/// Like [`json`], where the body may be left out.
///
/// # Errors
/// [`Problem`] names the field.
pub(crate) async fn json_or_nothing<T: DeserializeOwned + Default>(
    head: &Parts,
    body: Body,
) -> Result<T, Problem> {
    unpacked(&head.headers)?;
    let bytes = bytes(body, BODY).await?;
    // As the description has it, and as generated clients send nothing.
    match bytes.trim_ascii().is_empty() || bytes.trim_ascii() == b"null" {
        true => Ok(T::default()),
        false if !is_json(head) => Err(Problem::MediaType { wanted: JSON }),
        false => parsed(&bytes),
    }
}

/// Reads a body of text. It is taken for such unless it says to be something else.
///
/// # Errors
/// [`Problem::MediaType`], and those of any body.
pub(crate) async fn text(
    headers: &HeaderMap,
    body: Body,
    most: usize,
) -> Result<bytes::Bytes, Problem> {
    unpacked(headers)?;
    let is_text = |kind: &str| TEXTS.iter().any(|it| kind.eq_ignore_ascii_case(it));
    match media_type(headers) {
        Some(kind) if !is_text(kind) => Err(Problem::MediaType { wanted: TEXT }),
        _ => bytes(body, most).await,
    }
}

/// Reads a body.
///
/// # Errors
/// [`Problem::TooLarge`], [`Problem::Broken`], or that there is no room for it now.
pub(crate) async fn bytes(mut body: Body, most: usize) -> Result<Bytes, Problem> {
    let declared = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    if declared > most {
        return Err(Problem::TooLarge { most });
    }
    let mut bytes = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(|error| broken(&error))?.into_data() else { continue };
        if data.len() > most - bytes.len() {
            return Err(Problem::TooLarge { most });
        }
        if bytes.is_empty() {
            bytes.reserve(declared);
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes.freeze())
}

fn broken(error: &axum::Error) -> Problem {
    match error.source().is_some_and(|cause| cause.is::<BudgetSpent>()) {
        true => Refusal::Full { what: "request bodies in progress" }.into(),
        false => Problem::Broken,
    }
}

fn parsed<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    parse_checked(bytes, entries::check_json)
}

/// Parses a JSON object, after `check` has accepted its UTF-8 text.
fn parse_checked<T: DeserializeOwned>(
    bytes: &[u8],
    check: fn(&[u8]) -> Result<(), Refusal>,
) -> Result<T, Problem> {
    let text = written::text(bytes).map_err(|error| Refusal::invalid("body", error.to_string()))?;
    // The parser would take a list of values for an object whose names it knows.
    if !text.trim_ascii_start().starts_with('{') {
        return Err(Refusal::invalid("body", "must be a JSON object").into());
    }
    check(text.as_bytes())?;
    let mut parser = serde_json::Deserializer::from_str(&text);
    let read = serde_path_to_error::deserialize(&mut parser).map_err(|error| {
        let (path, cause) =
            (error.path().to_string(), simplify_type_names(&error.inner().to_string()));
        // Of what no field is known, the text tells which.
        let is_named = path != "." && !path.ends_with('?') && !message_mentions_field(&cause);
        if is_named {
            Problem::from(Refusal::invalid(path, format!("is invalid: {cause}")))
        } else {
            to_problem(&cause, "body")
        }
    })?;
    parser.end().map(|()| read).map_err(|error| to_problem(&error.to_string(), "body"))
}

/// Reads the query of a request.
///
/// # Errors
/// [`Problem`] names the parameter.
pub(crate) fn query<T: DeserializeOwned>(uri: &Uri) -> Result<T, Problem> {
    let read = axum::extract::Query::<T>::try_from_uri(uri);
    let told = |error: axum::extract::rejection::QueryRejection| {
        query_rejection_to_problem(&error.body_text())
    };
    read.map(|query| query.0).map_err(told)
}

/// Nobody unpacks a body: how large it would be is not known before.
fn unpacked(headers: &HeaderMap) -> Result<(), Problem> {
    let packed = headers.get_all(CONTENT_ENCODING).iter().any(|how| how != "identity");
    if packed { Err(Problem::Packed) } else { Ok(()) }
}

/// Whether a body is JSON, or the patch that it is for the method PATCH (RFC 7396).
fn is_json(head: &Parts) -> bool {
    let is_patch = |kind: &str| kind.eq_ignore_ascii_case("application/merge-patch+json");
    media_type(&head.headers).is_some_and(|kind| {
        kind.eq_ignore_ascii_case(JSON) || (head.method == Method::PATCH && is_patch(kind))
    })
}

/// What a body says to be.
fn media_type(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(CONTENT_TYPE)?;
    Some(value.to_str().unwrap_or_default().split(';').next().unwrap_or_default().trim())
}

/// The caller's own token for a change; empty if there is none.
pub(crate) fn idempotency_key(headers: &HeaderMap) -> Result<String, Problem> {
    let Some(value) = headers.get("idempotency-key") else { return Ok(String::new()) };
    let text = value.to_str().ok().filter(|text| !text.is_empty());
    let invalid = || Refusal::invalid("Idempotency-Key", "must be non-empty printable ASCII");
    // As the draft has it: a string in quotes; as most have it: without.
    let text = text.ok_or_else(invalid)?;
    let bare = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text);
    Ok(bare.to_owned())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[derive(Debug, Default, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Asked {
        #[serde(default)]
        #[expect(dead_code, reason = "that it is read is enough")]
        limit: u32,
    }

    fn field(problem: Problem) -> String {
        match problem {
            Problem::Refused(refusal) => refusal.violations()[0].field.clone(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_field_that_is_wrong_is_named() {
        assert_eq!(field(parsed::<Asked>(b"{\"limits\":1}").unwrap_err()), "limits");
        assert_eq!(field(parsed::<Asked>(b"{\"limit\":\"5\"}").unwrap_err()), "limit");
        assert_eq!(field(parsed::<Asked>(b"{} x").unwrap_err()), "body");
        assert_eq!(field(parsed::<Asked>(b"{\"limit\":5,}").unwrap_err()), "body");
        assert_eq!(field(parsed::<Asked>(b"nonsense").unwrap_err()), "body");
        assert_eq!(field(parsed::<Asked>(b"{\"gr\xf6sse\":1}").unwrap_err()), "body");
        let of = |uri: &str| query::<Asked>(&uri.parse().unwrap());
        assert_eq!(field(of("/a?limits=1").unwrap_err()), "limits");
        assert_eq!(field(of("/a?limit=x").unwrap_err()), "limit");
        assert!(of("/a?limit=3").is_ok() && of("/a").is_ok());
    }

    #[test]
    fn invalid_number_gets_a_readable_error() {
        let Problem::Refused(refusal) = parsed::<Asked>(b"{\"limit\":\"1 GiB\"}").unwrap_err()
        else {
            panic!("it is refused");
        };
        let told = &refusal.violations()[0].problem;
        assert!(told.contains("\"1 GiB\", expected a whole number"), "{told}");
    }

    #[test]
    fn a_body_is_read_however_it_was_saved() {
        let text = "\u{feff}{\r\n  \"limit\": 7\r\n}";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(parsed::<Asked>(text.as_bytes()).is_ok() && parsed::<Asked>(&utf16).is_ok());
    }

    proptest! {
        #[test]
        fn request_parsing_never_panics(text in "[ -~]{0,60}", body: Vec<u8>) {
            let mut headers = HeaderMap::new();
            headers.insert("idempotency-key", text.parse().unwrap());
            let _read_or_refused = idempotency_key(&headers).is_ok();
            let _read_or_refused = parsed::<Asked>(&body).is_ok();
            if let Ok(uri) = format!("/a?{text}").parse() {
                let _read_or_refused = query::<Asked>(&uri).is_ok();
            }
        }
    }
}
