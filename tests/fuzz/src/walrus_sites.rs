//! On-chain data, host names and request paths of Walrus Sites.

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, SET_COOKIE, TRANSFER_ENCODING};
use prost::Message as _;
use wcdn_proto::{
    ContentId, ObjectId,
    pb::edge::v1::{WalrusHeader, WalrusRedirect, WalrusRoute, WalrusSiteManifest},
    walrus_site::WalrusSiteName,
};
use wcdn_site::walrus::{
    MAX_HEADER_BYTES, MAX_HEADERS, RequestPath, Resolution, Router, owner_headers,
};
use wcdn_walrus::{
    sites::{FieldsPage, MAX_PATH_BYTES},
    sui::{Bcs, DynamicField, ListDynamicFieldsResponse},
};

use crate::cut;

/// The ID of both the site and its package.
const ID: ObjectId = ObjectId::from_bytes([1; 32]);

/// Parses a dynamic field as each type of a site. The input is the key and the value, each after a 16-bit length.
///
/// # Panics
/// If a field fails the whole page, or results in a malformed file or in much more data than it contains.
pub fn fields(data: &[u8]) {
    let mut parts = cut::pieces(data).map(Bytes::copy_from_slice);
    let mut next_part = || Some(Bcs { name: None, value: Some(parts.next().unwrap_or_default()) });
    let (name, value) = (next_part(), next_part());
    let field = |value_type| DynamicField {
        parent: Some(ID.to_string()),
        field_id: None,
        name: name.clone(),
        value: value.clone(),
        value_type: Some(format!("{ID}::{value_type}")),
    };
    let dynamic_fields =
        ["site::Resource", "site::Routes", "redirects::Redirects"].map(field).into();
    let response = ListDynamicFieldsResponse { dynamic_fields, next_page_token: None };
    let page = FieldsPage::parse(&ID, &ID, response).expect("a site's owner cannot fail a call");
    for file in &page.resources {
        assert!(file.path.starts_with('/') && file.path.len() <= MAX_PATH_BYTES);
        assert!(ContentId::try_from(&file.content[..]).is_ok() && file.sha256.len() == 32);
        assert!(file.range_start.unwrap_or(0) <= file.range_end.unwrap_or(u64::MAX));
        assert!(file.encoded_len() <= 2 * data.len());
        assert_permitted_headers(&file.headers);
    }
    assert!(page.routes.len() + page.redirects.len() <= data.len());
}

/// Resolves a request. The input's first line is the path and query. Each other line is two words, which are used as a
/// route, a redirect and a header. The second word is also the path of a file.
///
/// # Panics
/// If a generated redirect leaves the site, or a forbidden header is sent.
pub fn requests(data: &[u8]) {
    let Some((target, rest)) = cut::first_text(data) else { return };
    let rest = String::from_utf8_lossy(rest);
    let pairs: Vec<_> = rest.lines().filter_map(|line| line.split_once(' ')).collect();
    let (mut manifest, mut headers) = (WalrusSiteManifest::default(), Vec::new());
    for &(key, value) in &pairs {
        manifest.routes.push(WalrusRoute { pattern: key.into(), target: value.into() });
        let redirect = WalrusRedirect { pattern: key.into(), location: value.into(), status: 302 };
        manifest.redirects.push(redirect);
        headers.push(WalrusHeader { name: key.into(), value: value.into() });
    }
    assert_permitted_headers(&headers);

    let (path, query) =
        target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
    let Ok(request) = RequestPath::parse(path) else { return };
    assert!(request.resource_path().starts_with('/'));
    let index = format!("{}/index.html", request.resource_path());
    let find =
        |path: &str| (path == index || pairs.iter().any(|pair| pair.1 == path)).then_some(());
    for (glob_routing, has_redirects) in [(true, true), (true, false), (false, false)] {
        manifest.glob_routing = glob_routing;
        manifest.redirects.retain(|_| has_redirects);
        let router = Router::new(&manifest);
        assert!(router.ignored_count() <= 2 * pairs.len());
        // An owner's redirect may point anywhere.
        if let Resolution::Redirect { location, .. } = router.resolve(&request, query, find)
            && !has_redirects
        {
            let is_local =
                matches!(location.as_bytes(), [b'/', next, ..] if !b"/\\\t".contains(next));
            assert!(is_local, "{location:?}");
        }
    }
}

/// Parses a site's name as an argument and as a subdomain.
///
/// # Panics
/// If a printed name or an accepted subdomain refers to another site.
pub fn names(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    if let Ok(name) = text.parse::<WalrusSiteName>() {
        assert_eq!(name.to_string().parse(), Ok(name));
    }
    if let Some(name) = WalrusSiteName::from_subdomain(text) {
        assert!(name.subdomain().eq_ignore_ascii_case(text));
    }
}

fn assert_permitted_headers(on_chain: &[WalrusHeader]) {
    let headers = owner_headers(on_chain);
    let size: usize = headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
    assert!(headers.len() <= MAX_HEADERS && size <= MAX_HEADER_BYTES);
    for name in [CONTENT_LENGTH, SET_COOKIE, TRANSFER_ENCODING] {
        assert!(!headers.contains_key(name));
    }
}
