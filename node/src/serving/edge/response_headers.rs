//! The headers of a response: what the bytes are, where they came from, how long they hold. Most are the same
//! for many responses, and made beforehand.

use std::{sync::Arc, time::SystemTime};

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{
        ACCEPT_RANGES, AGE, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE,
        ETAG, REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS,
    },
};
use wcdn_transport::http1::head::{write_header, write_number_header};
use wcdn_types::NodeId;

use super::{
    cors::Cors,
    header_lines::{CROSS_ORIGIN, RESOURCE_POLICY, SERVER_TIMING, Vary, X_REQUEST_ID},
    named_headers::NamedHeaders,
    response::{About, CacheResult, Facts, validators},
};
use crate::{
    content::{ServedFrom, Source},
    entry::{Entry, Level},
    event_log::LogFreshness,
};

/// Header values that are the same for every response of a node, made once.
#[derive(Debug)]
pub(crate) struct ResponseHeaders {
    node: NodeId,
    /// `Cache-Status` (RFC 9211), by [`CacheResult::index`]; then the same where the log is not
    /// confirmed.
    cache_status: [[HeaderValue; 12]; 2],
    /// What heads of hits in memory begin with, by level; then the same where the log is not confirmed.
    hits: [[Template; 3]; 2],
    /// Like `cache_status` and `hits`, for resized images, which have no level.
    resized_status: [[HeaderValue; 4]; 2],
    resized_hits: [Template; 2],
}

/// What many heads say alike, made once for either protocol.
#[derive(Debug, Default)]
struct Template {
    /// With places for what differs.
    fields: HeaderMap,
    /// Without them, as lines of HTTP/1.1; how long the response may be kept comes last.
    lines: Vec<u8>,
    /// Bytes of the lines before that one, which is another for each vault.
    before_last: usize,
}

/// What a response from memory says of its body, before it is known how it is written.
#[derive(Debug)]
pub(super) struct Hit {
    entry: Arc<Entry>,
    level: Level,
    log: LogFreshness,
    terms: Option<NamedHeaders>,
    pub(super) vary: Option<Vary>,
    /// Whether to send the default `Cross-Origin-Resource-Policy`.
    pub(super) is_embeddable: bool,
}

impl ResponseHeaders {
    /// The labels of a node, whose responses pages may read as `cors` says.
    pub(crate) fn new(node: &NodeId, cors: &Cors) -> Self {
        let forms = [
            "hit",
            "fwd=miss; fwd-status=200; stored",
            "fwd=miss; collapsed",
            "fwd=miss; fwd-status=200",
        ];
        let value = |form: &str, level: &str, label: &str| {
            HeaderValue::try_from(format!("\"{node}\"; {form}; detail={level}{label}"))
                .expect("names and words are visible ASCII")
        };
        let labels = ["", "; unconfirmed"];
        let values = labels.map(|label| {
            std::array::from_fn(|index| {
                value(forms[index / 3], Level::ALL[index % 3].as_str(), label)
            })
        });
        let mut response_headers = Self {
            node: node.clone(),
            cache_status: values,
            hits: Default::default(),
            resized_status: labels.map(|label| forms.map(|form| value(form, "resized", label))),
            resized_hits: Default::default(),
        };
        let template = |log, level, is_resized: bool| {
            let mut fields = HeaderMap::with_capacity(24);
            common(
                &mut fields,
                &response_headers,
                CacheResult::Hit(level),
                ServedFrom::Memory,
                log,
            );
            if is_resized {
                response_headers.mark_resized(&mut fields, CacheResult::Hit(level), log);
            }
            validators(&mut fields, None, level.is_verified());
            cors.allow_everybody(&mut fields);
            let mut lines = Vec::new();
            let (last, others): (Vec<_>, Vec<_>) =
                fields.iter().partition(|(name, _)| *name == CACHE_CONTROL);
            others
                .iter()
                .for_each(|(name, value)| write_header(&mut lines, name, value.as_bytes()));
            let before_last = lines.len();
            last.iter().for_each(|(name, value)| write_header(&mut lines, name, value.as_bytes()));
            fields.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static(NOSNIFF));
            fields.insert(RESOURCE_POLICY, HeaderValue::from_static(CROSS_ORIGIN));
            for name in [ETAG, CONTENT_TYPE, AGE, SERVER_TIMING, X_REQUEST_ID, CONTENT_LENGTH] {
                fields.insert(name, HeaderValue::from_static(""));
            }
            Template { fields, lines, before_last }
        };
        let logs = [LogFreshness::Confirmed, LogFreshness::Unconfirmed];
        let hits = logs.map(|log| Level::ALL.map(|level| template(log, level, false)));
        let resized_hits = logs.map(|log| template(log, Level::Full, true));
        response_headers.hits = hits;
        response_headers.resized_hits = resized_hits;
        response_headers
    }

    /// What a response says that has, or stands for, a body: a hit that is written later, or fields. Where
    /// a purge or a block may not have been heard of yet, `Cache-Status` says `unconfirmed`.
    pub(super) fn head(&self, facts: Facts, log: LogFreshness) -> (Option<Hit>, HeaderMap) {
        match facts {
            Facts {
                about: About::Entry(entry),
                result: CacheResult::Hit(level),
                source: Source::Memory,
                exact_source: None,
                name_is_immutable: true,
                terms,
            } if terms.as_ref().is_none_or(NamedHeaders::has_no_overrides) => {
                let hit = Hit { entry, level, log, terms, vary: None, is_embeddable: false };
                (Some(hit), HeaderMap::new())
            }
            facts => (None, self.fields(&facts, log)),
        }
    }

    /// The same as fields in any case, for a response that says something else in the place of one.
    pub(super) fn fields(&self, facts: &Facts, log: LogFreshness) -> HeaderMap {
        let mut headers = HeaderMap::with_capacity(24);
        common(&mut headers, self, facts.result, facts.served_from(), log);
        if facts.terms.as_ref().is_some_and(|terms| terms.is_resized) {
            self.mark_resized(&mut headers, facts.result, log);
        }
        if sends_nosniff(facts.terms.as_ref()) {
            headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static(NOSNIFF));
        }
        validators(&mut headers, None, facts.lasts());
        individual(&mut headers, &facts.about, facts.terms.as_ref());
        facts.terms.iter().for_each(|terms| terms.apply_overrides(&mut headers));
        headers
    }

    /// Returns the headers of a 304 for which no content was read.
    pub(super) fn for_revalidation(facts: &Facts) -> HeaderMap {
        let mut headers = HeaderMap::with_capacity(12);
        validators(&mut headers, facts.validator().cloned(), facts.lasts());
        if facts.about.age() > 0 {
            headers.insert(AGE, HeaderValue::from(facts.about.age()));
        }
        if let Some(terms) = &facts.terms {
            terms.insert_cache_headers(&mut headers);
            // The edge's default `Vary`, HSTS and CORS headers would otherwise replace the site's in the client's cache.
            terms.apply_overrides(&mut headers);
        }
        headers
    }

    /// The fields of a hit. To copy them is a third of the work of building them.
    pub(super) fn fields_of(&self, hit: &Hit) -> HeaderMap {
        let mut headers = self.template(hit).fields.clone();
        if !sends_nosniff(hit.terms.as_ref()) {
            headers.remove(X_CONTENT_TYPE_OPTIONS);
        }
        if !hit.is_embeddable {
            headers.remove(RESOURCE_POLICY);
        }
        let about = About::Entry(Arc::clone(&hit.entry));
        individual(&mut headers, &about, hit.terms.as_ref());
        hit.terms.iter().for_each(|terms| terms.apply_overrides(&mut headers));
        if let Some(vary) = hit.vary {
            headers.insert(VARY, HeaderValue::from_static(vary.as_str()));
        }
        headers
    }

    /// The same as lines of HTTP/1.1.
    pub(super) fn write(&self, hit: &Hit, now: SystemTime, to: &mut Vec<u8>) {
        let Template { lines, before_last, .. } = self.template(hit);
        let (mut etag, mut media, mut sandbox) =
            (hit.entry.etag(), &hit.entry.record().media, Some(SANDBOX));
        let age = if has_age(hit.terms.as_ref()) { hit.entry.age_at(now).as_secs() } else { 0 };
        match &hit.terms {
            None => to.extend_from_slice(lines),
            Some(terms) => {
                to.extend_from_slice(&lines[..*before_last]);
                write_header(to, "cache-control", terms.cache_control().as_bytes());
                if let Some(policy) = terms.referrer_policy() {
                    write_header(to, &REFERRER_POLICY, policy.as_bytes());
                }
                if let Some(date) = terms.last_modified_header(now) {
                    write_header(to, "last-modified", date.as_bytes());
                }
                terms.write_additional_headers(to);
                etag = terms.validator(etag);
                sandbox = terms.sandbox();
                media = terms.media().unwrap_or(media);
            }
        }
        if !etag.is_empty() {
            write_header(to, "etag", etag.as_bytes());
        }
        write_header(to, "content-type", media.as_bytes());
        if sends_nosniff(hit.terms.as_ref()) {
            write_header(to, "x-content-type-options", NOSNIFF.as_bytes());
        }
        if hit.is_embeddable {
            to.extend_from_slice(b"cross-origin-resource-policy: cross-origin\r\n");
        }
        if let Some(sandbox) = sandbox.filter(|_| media.is_active()) {
            write_header(to, &CONTENT_SECURITY_POLICY, sandbox.as_bytes());
        }
        for (name, value) in
            hit.entry.owner_headers().iter().flat_map(|owner_headers| owner_headers.fields())
        {
            if is_told(&name, hit.terms.as_ref()) {
                write_header(to, &name, value.as_bytes());
            }
        }
        if let Some(vary) = hit.vary {
            write_header(to, "vary", vary.as_str().as_bytes());
        }
        write_number_header(to, "age", age);
    }

    fn template(&self, hit: &Hit) -> &Template {
        let freshness = usize::from(hit.log != LogFreshness::Confirmed);
        match &hit.terms {
            Some(terms) if terms.is_resized => &self.resized_hits[freshness],
            _ => &self.hits[freshness][hit.level as usize],
        }
    }

    /// Replaces the headers that differ for a resized image, whose bytes cannot be verified against an ID.
    fn mark_resized(&self, headers: &mut HeaderMap, result: CacheResult, log: LogFreshness) {
        let statuses = &self.resized_status[usize::from(log != LogFreshness::Confirmed)];
        headers.insert(CACHE_STATUS, statuses[result.index() / Level::ALL.len()].clone());
        headers.insert(ACCEPT_RANGES, HeaderValue::from_static("none"));
    }

    /// The name of the node.
    pub(crate) fn node(&self) -> &str {
        self.node.as_str()
    }

    fn cache_status(&self, result: CacheResult, log: LogFreshness) -> HeaderValue {
        let is_unconfirmed = log != LogFreshness::Confirmed;
        self.cache_status[usize::from(is_unconfirmed)][result.index()].clone()
    }
}

const X_CACHE: HeaderName = HeaderName::from_static("x-cache");
const X_SOURCE: HeaderName = HeaderName::from_static("x-source");
const CACHE_STATUS: HeaderName = HeaderName::from_static("cache-status");

/// For what browsers may run: it acts in nobody's name.
pub(super) const SANDBOX: &str = "sandbox";

const NOSNIFF: &str = "nosniff";

/// Returns whether the edge adds `X-Content-Type-Options`. A Walrus Site has its own origin, so its owner decides:
/// `site-builder` gives scripts with unknown extensions a generic type, and browsers run those only without the header.
fn sends_nosniff(terms: Option<&NamedHeaders>) -> bool {
    !terms.is_some_and(NamedHeaders::is_walrus_file)
}

/// Returns whether a response has the age of its content. One to a named URL always has the age 0.
fn has_age(terms: Option<&NamedHeaders>) -> bool {
    terms.is_none_or(NamedHeaders::is_by_id)
}

/// Headers on every response that has, or stands for, a body, whatever that is.
fn common(
    headers: &mut HeaderMap,
    response_headers: &ResponseHeaders,
    result: CacheResult,
    source: ServedFrom,
    log: LogFreshness,
) {
    headers.insert(ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    headers.insert(X_CACHE, HeaderValue::from_static(result.as_str()));
    headers.insert(X_SOURCE, HeaderValue::from_static(source.as_str()));
    headers.insert(CACHE_STATUS, response_headers.cache_status(result, log));
}

/// What is said of one body. Where a name leads to it, that it does so is the news, so the age is that of this answer.
fn individual(headers: &mut HeaderMap, about: &About, terms: Option<&NamedHeaders>) {
    let (mut etag, mut media, mut sandbox) = (about.etag(), about.media(), Some(SANDBOX));
    let age = if has_age(terms) { about.age() } else { 0 };
    if let Some(terms) = terms {
        terms.insert_cache_headers(headers);
        headers.extend(terms.referrer_policy().map(|policy| (REFERRER_POLICY, policy)));
        (etag, media) = (terms.validator(etag), terms.media().or(media));
        sandbox = terms.sandbox();
    }
    match etag.is_empty() {
        false => headers.insert(ETAG, etag.clone()),
        true => headers.remove(ETAG),
    };
    if let Some(media) = media {
        headers.insert(CONTENT_TYPE, media.header_value());
        if let Some(sandbox) = sandbox.filter(|_| media.is_active()) {
            headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(sandbox));
        }
    }
    for (name, value) in
        about.owner_headers().iter().flat_map(|owner_headers| owner_headers.fields())
    {
        if is_told(&name, terms) {
            headers.insert(name, value.clone());
        }
    }
    // Formatting a number allocates, and named responses always have the age 0.
    headers
        .insert(AGE, if age == 0 { const { HeaderValue::from_static("0") } } else { age.into() });
}

/// Whether whoever asks is to know it. What a file is called in its quilt is nobody's business who has another name for it.
fn is_told(name: &HeaderName, terms: Option<&NamedHeaders>) -> bool {
    terms.is_none_or(|terms| terms.sends_stored_header(name))
}

#[cfg(test)]
mod tests;
