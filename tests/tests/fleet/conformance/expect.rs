//! Compares a response with the one that its case expects.

use std::{io::Read as _, ops::Range};

use anyhow::{Context as _, Result, ensure};
use flate2::read::GzDecoder;
use http::Method;
use wcdn_tests::client::Reply;

use super::{
    cases::{Case, Expected},
    resources::{Kind, Property, Resource},
};

/// Checks the status, the body and the headers that describe the body.
pub(super) fn representation(case: &Case, resource: &Resource, reply: &Reply) -> Result<()> {
    let Resource { row, content, .. } = resource;
    let size = content.len();
    let expected = match case.expected {
        Expected::IfDated(expected) if row.is_uploaded() => *expected,
        Expected::Parts(_) if row.has(Property::Precompressed) => Expected::Whole,
        expected => expected,
    };
    ensure!(reply.complete, "the body of a {} was cut", reply.status);
    match expected {
        Expected::WholeOrGzip if row.has(Property::Compressed) => {
            status(reply, 200)?;
            header(reply, "content-encoding", "gzip")?;
            let mut decoded = Vec::new();
            GzDecoder::new(&reply.body[..]).read_to_end(&mut decoded)?;
            ensure!(decoded == *content, "the body decodes to other bytes");
            header(reply, "vary", "accept-encoding")
        }
        Expected::Whole | Expected::WholeOrGzip | Expected::IfDated(_) => {
            status(reply, 200)?;
            header(reply, "content-range", "")?;
            header(reply, "accept-ranges", "bytes")?;
            match case.method {
                Method::HEAD => header(reply, "content-length", &size.to_string()),
                _ => body(resource, reply, content),
            }
        }
        Expected::Part(range) => {
            status(reply, 206)?;
            header(reply, "content-range", &content_range(&range(size), size))?;
            body(resource, reply, &content[range(size)])
        }
        Expected::Parts(ranges) => {
            status(reply, 206)?;
            header(reply, "content-range", "")?;
            body(resource, reply, &multipart(resource, reply, ranges(size))?)
        }
        Expected::NotModified => {
            status(reply, 304)?;
            header(reply, "content-length", "")
        }
        Expected::PreconditionFailed => {
            status(reply, 412)?;
            error_code(resource, reply, "PRECONDITION_FAILED")
        }
        Expected::Unsatisfiable => {
            status(reply, 416)?;
            header(reply, "content-range", &format!("bytes */{size}"))?;
            error_code(resource, reply, "RANGE_NOT_SATISFIABLE")
        }
    }
}

/// Checks that the `ETag` is that of the first response, or of its compressed variant.
pub(super) fn etag(resource: &Resource, reply: &Reply) -> Result<()> {
    let first = resource.first.header("etag");
    let opaque = first.strip_suffix('"').context("the first response has no ETag")?;
    match is_variant(resource, reply) {
        true => header(reply, "etag", &format!("W/{opaque}.gzip\"")),
        false => header(reply, "etag", first),
    }
}

/// Checks that an uploaded file keeps the date of the first response, and that other content has none.
pub(super) fn date(resource: &Resource, reply: &Reply) -> Result<()> {
    let first = resource.first.header("last-modified");
    ensure!(first.is_empty() != resource.row.is_uploaded(), "the first date is {first:?}");
    header(reply, "last-modified", first)
}

pub(super) fn header(reply: &Reply, name: &str, expected: &str) -> Result<()> {
    let actual = reply.header(name);
    ensure!(actual == expected, "{name} is {actual:?}, not {expected:?}");
    Ok(())
}

fn status(reply: &Reply, expected: u16) -> Result<()> {
    ensure!(reply.status == expected, "the status is {}, not {expected}", reply.status);
    Ok(())
}

fn is_variant(resource: &Resource, reply: &Reply) -> bool {
    resource.row.has(Property::Compressed) && reply.header("content-encoding") == "gzip"
}

fn body(resource: &Resource, reply: &Reply, expected: &[u8]) -> Result<()> {
    let coding = if resource.row.has(Property::Precompressed) { "gzip" } else { "" };
    header(reply, "content-encoding", coding)?;
    header(reply, "content-length", &expected.len().to_string())?;
    ensure!(reply.body == expected, "the body has other bytes");
    Ok(())
}

fn error_code(resource: &Resource, reply: &Reply, code: &str) -> Result<()> {
    // These URLs use the aggregator's error format.
    if !matches!(resource.row.0, Kind::AggregatorBlob | Kind::SuiObject) {
        ensure!(reply.code() == code, "the error code is {:?}, not {code}", reply.code());
    }
    Ok(())
}

fn content_range(range: &Range<usize>, size: usize) -> String {
    format!("bytes {}-{}/{size}", range.start, range.end - 1)
}

/// Builds the expected multipart body, with the response's boundary.
fn multipart(resource: &Resource, reply: &Reply, ranges: Vec<Range<usize>>) -> Result<Vec<u8>> {
    let boundary = reply.header("content-type").strip_prefix("multipart/byteranges; boundary=");
    let boundary = boundary.context("the content type is not multipart/byteranges")?;
    let media = match resource.row.0 {
        Kind::Blob => "application/octet-stream",
        _ => resource.first.header("content-type"),
    };
    let mut body = Vec::new();
    for range in ranges {
        let position = content_range(&range, resource.content.len());
        let fields = format!("content-type: {media}\r\ncontent-range: {position}");
        body.extend_from_slice(format!("\r\n--{boundary}\r\n{fields}\r\n\r\n").as_bytes());
        body.extend_from_slice(&resource.content[range]);
    }
    body.extend_from_slice(format!("\r\n--{boundary}--\r\n").as_bytes());
    Ok(body)
}
