//! The HTTP cases that the matrix sends for every row.

use std::ops::Range;

use http::Method;
use wcdn_tests::client::Reply;

use self::Expected::*;
use super::{network::Network, resources::Resource};

const PAST: &str = "Sat, 01 Jan 2000 00:00:00 GMT";
const OTHER: &str = "\"other\"";
const FIRST_TEN: (&str, &str) = ("range", "bytes=0-9");
const GZIP: (&str, &str) = ("accept-encoding", "gzip");

/// Cases that differ in which bytes the edge must read. Each runs in every state.
pub(super) const CASES: &[Case] = &[
    get(&[GZIP], WholeOrGzip),
    head(&[FIRST_TEN], Whole),
    // Crosses the boundary of two encryption chunks.
    get(
        &[("range", "bytes=65530-65549"), ("if-range", "{date}")],
        IfDated(&Part(|_| 65_530..65_550)),
    ),
    get(&[("range", "bytes=-100"), ("if-range", "{etag}")], Part(|size| size - 100..size)),
    get(&[("range", "bytes=-10,0-9")], Parts(|size| vec![size - 10..size, 0..10])),
    get(&[("range", "bytes={256 ranges}")], Parts(|size| spread(256, size))),
    get(&[("range", "bytes={size}-")], Unsatisfiable),
    get(&[FIRST_TEN, ("if-range", OTHER)], Whole),
    get(&[("if-none-match", "{etag}")], NotModified),
    get(&[("if-modified-since", "{date}")], IfDated(&NotModified)),
];

/// Cases that differ from [`CASES`] only in how headers are parsed or compared. They run for small files in
/// memory, and for one cold blob.
pub(super) const HEADER_CASES: &[Case] = &[
    get(&[], Whole),
    head(&[], Whole),
    head(&[GZIP], Whole),
    get(&[FIRST_TEN, GZIP], Part(|_| 0..10)),
    get(&[("range", "bytes=0-0")], Part(|_| 0..1)),
    get(&[("range", "bytes=100-199")], Part(|_| 100..200)),
    get(&[("range", "bytes=-100")], Part(|size| size - 100..size)),
    get(&[("range", "bytes=49990-")], Part(|size| 49_990..size)),
    get(&[("range", "bytes={last}-99999999")], Part(|size| size - 1..size)),
    get(&[("range", "bytes=0-9,5-19")], Part(|_| 0..20)),
    get(&[("range", "bytes=-0")], Unsatisfiable),
    get(&[("range", "bytes=5000000-6000000,7000000-")], Unsatisfiable),
    // The limits are 512 ranges in the header, and 256 parts after overlapping ranges are merged.
    get(&[("range", "bytes={256 ranges},{256 ranges}")], Parts(|size| spread(256, size))),
    get(&[("range", "bytes={256 ranges},{256 ranges},0-1")], Whole),
    get(&[("range", "bytes={256 ranges},-1")], Whole),
    get(&[("range", "bytes={2000 ranges}")], Whole),
    get(&[("range", "bytes={50 open ranges}")], Whole),
    get(&[("range", "bytes={64 full ranges}")], Whole),
    // A malformed range is ignored.
    get(&[("range", "bytes=9-1")], Whole),
    get(&[("range", "bytes=a-b")], Whole),
    get(&[("range", "lines=0-1")], Whole),
    get(&[("range", "bytes 0-1")], Whole),
    get(&[FIRST_TEN, ("if-range", "W/{etag}")], Whole),
    get(&[FIRST_TEN, ("if-range", PAST)], Whole),
    get(&[FIRST_TEN, ("if-range", "Fri, 01 Jan 2100 00:00:00 GMT")], Whole),
    get(&[("range", "bytes={size}-"), ("if-range", OTHER)], Whole),
    head(&[("if-none-match", "{etag}")], NotModified),
    get(&[("if-none-match", "W/{etag}")], NotModified),
    get(&[("if-none-match", "\"x\", {etag}"), FIRST_TEN], NotModified),
    get(&[("if-none-match", "*")], NotModified),
    get(&[("if-none-match", OTHER)], Whole),
    get(&[("if-match", "{etag}")], Whole),
    get(&[("if-match", "W/{etag}")], PreconditionFailed),
    get(&[("if-match", OTHER)], PreconditionFailed),
    head(&[("if-modified-since", "{date}")], IfDated(&NotModified)),
    get(&[("if-modified-since", PAST)], Whole),
    get(&[("if-modified-since", "yesterday")], Whole),
    get(&[("if-unmodified-since", "{date}")], Whole),
    get(&[("if-unmodified-since", PAST)], IfDated(&PreconditionFailed)),
    // Precedence (RFC 9110 §13.2.2).
    get(&[("if-match", OTHER), ("if-none-match", "{etag}")], PreconditionFailed),
    get(&[("if-none-match", OTHER), ("if-modified-since", "{date}")], Whole),
    get(&[("if-none-match", "{etag}"), ("if-modified-since", PAST)], NotModified),
    get(&[("if-match", "{etag}"), ("if-unmodified-since", PAST)], Whole),
];

/// A request and its expected response. [`Case::send`] replaces the `{placeholders}` in its headers.
pub(super) struct Case {
    pub(super) method: Method,
    pub(super) headers: &'static [(&'static str, &'static str)],
    pub(super) expected: Expected,
}

/// An expected response. Ranges are functions of the file's size.
#[derive(Clone, Copy)]
pub(super) enum Expected {
    Whole,
    /// The whole file, which is compressed if the row is.
    WholeOrGzip,
    Part(fn(usize) -> Range<usize>),
    /// A multipart response, or the whole file if it is precompressed.
    Parts(fn(usize) -> Vec<Range<usize>>),
    NotModified,
    PreconditionFailed,
    Unsatisfiable,
    /// This response for a URL with a date, and the whole file for any other.
    IfDated(&'static Self),
}

impl Case {
    pub(super) async fn send(&self, network: &Network, resource: &Resource) -> Reply {
        let values: Vec<_> = self.headers.iter().map(|(_, it)| expand(it, resource)).collect();
        let names = self.headers.iter().map(|(name, _)| *name);
        let headers: Vec<_> = names.zip(values.iter().map(String::as_str)).collect();
        resource.url.send(network, self.method.clone(), &headers).await
    }
}

const fn get(headers: &'static [(&str, &str)], expected: Expected) -> Case {
    Case { method: Method::GET, headers, expected }
}

const fn head(headers: &'static [(&str, &str)], expected: Expected) -> Case {
    Case { method: Method::HEAD, headers, expected }
}

/// Returns `count` ranges of two bytes, at equal distances.
fn spread(count: usize, size: usize) -> Vec<Range<usize>> {
    (0..count).map(|n| n * (size / count)).map(|start| start..start + 2).collect()
}

fn expand(template: &str, resource: &Resource) -> String {
    let Some((before, rest)) = template.split_once('{') else { return template.to_owned() };
    let (placeholder, after) = rest.split_once('}').unwrap();
    let size = resource.content.len();
    let specs = |count| {
        let specs =
            spread(count, size).into_iter().map(|it| format!("{}-{}", it.start, it.end - 1));
        specs.collect::<Vec<_>>().join(",")
    };
    let value = match placeholder {
        "etag" => resource.first.header("etag").to_owned(),
        "date" if resource.row.is_uploaded() => resource.first.header("last-modified").to_owned(),
        "date" => resource.first.header("date").to_owned(),
        "size" => size.to_string(),
        "last" => (size - 1).to_string(),
        "256 ranges" => specs(256),
        "2000 ranges" => specs(2_000),
        "50 open ranges" => ["0-"; 50].join(","),
        "64 full ranges" => vec![format!("0-{}", size - 1); 64].join(","),
        _ => panic!("unknown placeholder in {template}"),
    };
    format!("{before}{value}{}", expand(after, resource))
}
