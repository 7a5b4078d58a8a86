//! Parsing and validation of IPFS request URLs.

use std::borrow::Cow;

use http::{HeaderMap, HeaderName, HeaderValue, header::ACCEPT, uri::PathAndQuery};
use percent_encoding::percent_decode_str;
use wcdn_ipfs::Cid;

use crate::edge::{
    download::DownloadOptions,
    error::{Code, ServeError},
    path::{PathError, id_in},
    resource::ipfs_file::RAW_BLOCK_MEDIA_TYPE,
};

/// A parsed IPFS request: a path below a CID, and the response format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct IpfsRequest<'a> {
    /// The CID at the start of the path.
    pub(super) root: Cid,
    /// Decoded path segments after the CID.
    pub(super) names: Vec<String>,
    /// The path as it was sent.
    pub(super) path: &'a str,
    /// The query as it was sent, if there is one.
    pub(super) query: Option<&'a str>,
    pub(super) format: ResponseFormat,
    /// Whether the query names the format. Otherwise `Accept` decides, and the response varies with it.
    pub(super) has_format_parameter: bool,
    download: DownloadOptions,
}

/// The requested response format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ResponseFormat {
    /// The assembled file.
    File,
    /// The CID's raw block.
    Block,
    /// An unsupported format.
    Unsupported,
}

/// Maximum number of path segments after the CID.
const MAX_PATH_SEGMENTS: usize = 64;

/// Prefixes of the media types of gateway formats that are not offered, such as CAR.
const UNSUPPORTED_FORMAT_PREFIXES: [&str; 2] = ["application/vnd.ipld.", "application/vnd.ipfs."];

const SERVICE_WORKER: HeaderName = HeaderName::from_static("service-worker");

impl<'a> IpfsRequest<'a> {
    /// Parses an `/ipfs/` or `/cdn/` path and its query. Unknown parameters are ignored.
    ///
    /// # Errors
    /// [`Code::InvalidId`], [`Code::InvalidIdentifier`].
    pub(super) fn parse(path_and_query: &'a PathAndQuery) -> Result<Self, ServeError> {
        let path = path_and_query.path();
        let query = path_and_query.query();
        // Skip the leading slash and the `ipfs` or `cdn` segment.
        let subpath = path.splitn(3, '/').last().unwrap_or_default();
        let (root, names) = subpath.split_once('/').unwrap_or((subpath, ""));
        let root = id_in(root).parse::<Cid>();
        let root = root.map_err(|error| ServeError::new(Code::InvalidId, error.to_string()))?;
        let names = names.split('/').filter(|name| !name.is_empty());
        let names = names.map(|name| percent_decode_str(name).decode_utf8().map(Cow::into_owned));
        let names = names.collect::<Result<Vec<_>, _>>();
        let names = names.map_err(|_| PathError::Identifier("is not valid UTF-8"))?;
        if names.len() > MAX_PATH_SEGMENTS {
            return Err(PathError::Identifier("is nested more than 64 folders deep").into());
        }
        let formats = query.unwrap_or_default().split('&');
        let format = formats.filter_map(|pair| pair.strip_prefix("format=")).next_back();
        let has_format_parameter = format.is_some();
        let format = match format {
            None => ResponseFormat::File,
            Some("raw") => ResponseFormat::Block,
            Some(_) => ResponseFormat::Unsupported,
        };
        let download = DownloadOptions::from_query(query);
        Ok(Self { root, names, path, query, format, has_format_parameter, download })
    }

    /// Applies the `Accept` header, unless the query names the format.
    pub(super) fn negotiate_format(self, headers: &HeaderMap) -> Self {
        if self.has_format_parameter {
            self
        } else {
            Self { format: format_from_accept(headers), ..self }
        }
    }

    /// Validates the request.
    ///
    /// # Errors
    /// If the format is unsupported, or a service worker's scope would cover other publishers' content.
    pub(super) fn validate(&self, headers: &HeaderMap) -> Result<(), ServeError> {
        let has_global_scope = self.names.is_empty() && !self.path.ends_with('/');
        if has_global_scope && headers.get(SERVICE_WORKER).is_some_and(|value| value == "script") {
            let message = "a service worker must be inside a folder; at this path its scope would cover all IPFS content";
            return Err(ServeError::new(Code::ServiceWorker, message));
        }
        if self.format == ResponseFormat::Unsupported {
            let message =
                "unsupported format; an edge serves only files and single blocks (format=raw)";
            return Err(ServeError::new(Code::NotAcceptable, message));
        }
        Ok(())
    }

    /// Returns the file name, used to determine the media type.
    pub(super) fn target_file_name(&self) -> &str {
        let named = self.download.filename.as_ref().or(self.names.last());
        named.map_or("", String::as_str)
    }

    /// Returns the `Content-Disposition` (RFC 6266), if the query asks for one.
    pub(super) fn disposition(&self) -> Option<HeaderValue> {
        self.download.disposition(self.target_file_name())
    }
}

/// Chooses the format by `Accept`: the supported media range with the highest weight. A block wins a tie.
fn format_from_accept(headers: &HeaderMap) -> ResponseFormat {
    let values = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let mut block = 0.0_f32;
    let mut file = 0.0_f32;
    let mut other = 0.0_f32;
    for range in values.flat_map(|value| value.split(',')) {
        let range = range.to_ascii_lowercase();
        let mut parts = range.split(';').map(str::trim);
        let best = match parts.next().unwrap_or_default() {
            "" => continue,
            RAW_BLOCK_MEDIA_TYPE => &mut block,
            media if UNSUPPORTED_FORMAT_PREFIXES.iter().any(|prefix| media.starts_with(prefix)) => {
                &mut other
            }
            _ => &mut file,
        };
        let weight = parts.find_map(|parameter| parameter.strip_prefix("q=")?.parse().ok());
        *best = best.max(weight.unwrap_or(1.0));
    }
    if block > 0.0 && block >= file {
        ResponseFormat::Block
    } else if other > 0.0 && file <= 0.0 {
        ResponseFormat::Unsupported
    } else {
        ResponseFormat::File
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CID: &str = "bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi";

    fn sent(path: &str) -> PathAndQuery {
        path.parse().unwrap()
    }

    fn refusal(path: &str) -> Code {
        IpfsRequest::parse(&sent(path)).unwrap_err().code()
    }

    #[test]
    fn a_path_is_a_cid_and_the_names_behind_it() {
        for prefix in ["/ipfs", "/cdn"] {
            let sent = sent(&format!("{prefix}/{CID}/a%20b//%C3%BC.txt?x&cb=1"));
            let request = IpfsRequest::parse(&sent).unwrap();
            assert_eq!(
                (request.root.to_string(), request.target_file_name()),
                (CID.to_owned(), "\u{fc}.txt")
            );
            assert_eq!(request.names, ["a b", "\u{fc}.txt"]);
            assert_eq!((request.format, request.disposition()), (ResponseFormat::File, None));
        }
        let encoded = sent(&format!("/ipfs/{}/a", CID.replacen('b', "%62", 1)));
        assert_eq!(IpfsRequest::parse(&encoded).unwrap().root.to_string(), CID);
        assert_eq!(refusal("/ipfs/x"), Code::InvalidId);
        assert_eq!(refusal(&format!("/ipfs/{CID}/%FF")), Code::InvalidIdentifier);
        let deep = format!("/ipfs/{CID}{}", "/x".repeat(MAX_PATH_SEGMENTS + 1));
        assert_eq!(refusal(&deep), Code::InvalidIdentifier);
    }

    #[test]
    fn query_selects_the_format_and_file_name() {
        let sent = |query: &str| sent(&format!("/ipfs/{CID}/report?{query}"));
        let checked = |query: &str| {
            let checked = IpfsRequest::parse(&sent(query)).unwrap().validate(&HeaderMap::new());
            checked.map_err(|error| error.code())
        };
        assert_eq!(checked("format=raw"), Ok(()));
        assert_eq!(checked("format=car"), Err(Code::NotAcceptable));
        let download = sent("filename=a+b%22%C3%A9.pdf&download=true");
        let request = IpfsRequest::parse(&download).unwrap();
        assert_eq!(request.target_file_name(), "a b\"\u{e9}.pdf");
        assert_eq!(
            request.disposition().unwrap(),
            "attachment; filename=\"a b_é.pdf\"; filename*=UTF-8''a%20b%22%C3%A9%2Epdf"
        );
        let inline = IpfsRequest::parse(&sent("filename=a.txt")).unwrap().disposition();
        assert_eq!(inline.unwrap(), "inline; filename=\"a.txt\"");
    }

    #[test]
    fn accept_chooses_the_format_unless_the_query_does() {
        let car = "application/vnd.ipld.car; version=1";
        for (query, accept, expected) in [
            ("", RAW_BLOCK_MEDIA_TYPE, ResponseFormat::Block),
            ("", "*/*, Application/Vnd.Ipld.Raw", ResponseFormat::Block),
            ("", "application/vnd.ipld.car, application/vnd.ipld.raw;q=0.5", ResponseFormat::Block),
            ("", car, ResponseFormat::Unsupported),
            ("", "application/vnd.ipld.car, */*;q=0.1", ResponseFormat::File),
            ("", "application/vnd.ipld.raw;q=0", ResponseFormat::File),
            ("", "text/html, application/vnd.ipld.raw;q=0.5", ResponseFormat::File),
            ("?format=raw", car, ResponseFormat::Block),
        ] {
            let sent = sent(&format!("/ipfs/{CID}{query}"));
            let headers = HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(accept))]);
            let request = IpfsRequest::parse(&sent).unwrap().negotiate_format(&headers);
            assert_eq!(request.format, expected, "{query} {accept}");
        }
    }

    #[test]
    fn a_service_worker_is_for_one_root_at_most() {
        let worker = HeaderMap::from_iter([(SERVICE_WORKER, HeaderValue::from_static("script"))]);
        let checked = |path: &str| {
            let checked = IpfsRequest::parse(&sent(path)).unwrap().validate(&worker);
            checked.map_err(|error| error.code())
        };
        assert_eq!(checked(&format!("/ipfs/{CID}")), Err(Code::ServiceWorker));
        assert_eq!(checked(&format!("/cdn/{CID}/sw.js")), Ok(()));
    }
}
