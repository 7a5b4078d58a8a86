//! Vercel's `vercel.json`.

use serde_json::Value;

use super::{
    Conversion, Skipped, exceptions,
    fields::{FieldType, Schema, check_fields},
    login,
    text::{list, plain, rooted, string, to_word},
    vercel_pattern::{Pattern, Syntax, covering_path, expand},
};
use crate::{
    ignored::excerpt,
    unsupported::{ErrorRule, UnsupportedCause},
};

/// Maximum length of a host condition in bytes.
const MAX_HOST_BYTES: usize = 500;

const CONFIG: &Schema = &[
    (FieldType::List, "redirects rewrites headers routes"),
    (FieldType::Text, "outputDirectory"),
    (FieldType::Any, "cleanUrls trailingSlash functions crons services bulkRedirectsPath"),
    // Settings of Vercel's builds and platform.
    (FieldType::Any, "$schema alias build buildCommand builds bunVersion devCommand env fluid"),
    (FieldType::Any, "framework functionFailoverRegions git github ignoreCommand images"),
    (FieldType::Any, "installCommand name passiveRegions public regions relatedProjects scope"),
    (FieldType::Any, "version"),
];

/// A redirect or a rewrite.
const RULE: &Schema = &[
    (FieldType::Any, "source src destination"),
    (FieldType::Integer, "statusCode"),
    (FieldType::Boolean, "permanent"),
    (FieldType::List, "has missing"),
];

const HEADER_RULE: &Schema =
    &[(FieldType::Any, "source src headers"), (FieldType::List, "has missing")];

const HEADER: &Schema = &[(FieldType::Any, "key value")];

const ROUTE: &Schema = &[
    (FieldType::Any, "src source"),
    (FieldType::Text, "dest destination handle"),
    (FieldType::Integer, "status statusCode"),
    (FieldType::Boolean, "caseSensitive check continue important override"),
    (FieldType::List, "has missing"),
    (FieldType::TextList, "methods"),
    (FieldType::Table, "headers"),
];

pub(super) fn convert(config: &Value, out: &mut Conversion) {
    check_fields(config, CONFIG, out);
    // Vercel applies redirects before it looks for a file, and rewrites afterwards.
    out.for_each(config, "redirects", |out, _, rule| {
        check_fields(rule, RULE, out);
        // Browsers cache a permanent redirect, so a mistyped status must not fall back to one.
        let is_permanent = matches!(plain(&rule["permanent"]).as_str(), "" | "true")
            && rule["status"].is_null()
            && rule["statusCode"].is_null();
        let status = number(&rule["statusCode"]).unwrap_or(if is_permanent { 308 } else { 307 });
        add_redirect(rule, string(rule, &["destination"])?, &format!("{status}!"), out)
    });
    if !config["functions"].is_null() {
        let errors = vec![ErrorRule::new("/api/*", UnsupportedCause::Function)];
        out.entry = "functions".to_owned();
        out.unsupported(Skipped { reason: "WCDN runs no functions".to_owned(), errors });
    }
    out.for_each(config, "rewrites", |out, _, rule| {
        check_fields(rule, RULE, out);
        let status = number(&rule["statusCode"]).unwrap_or(200).to_string();
        add_redirect(rule, string(rule, &["destination"])?, &status, out)
    });
    out.for_each(config, "headers", |out, _, rule| {
        check_fields(rule, HEADER_RULE, out);
        for header in list(&rule["headers"]) {
            check_fields(header, HEADER, out);
            if header["value"].is_null() || header["value"].is_object() {
                out.warn("the field \"value\" of each header must be a string");
            }
        }
        for from in header_paths(rule, out)? {
            for header in rule["headers"].as_array().ok_or("it has no list of headers")? {
                out.header(&from, string(header, &["key"])?, &header["value"]);
            }
        }
        Ok(())
    });
    let mut is_after_files = false;
    out.for_each(config, "routes", |out, _, route| match route["handle"].as_str() {
        Some(phase) => {
            is_after_files = true;
            if phase == "filesystem" {
                Ok(())
            } else {
                Err(format!("the phase {:?} is not supported", excerpt(phase)).into())
            }
        }
        None => convert_route(route, is_after_files, out),
    });
    exceptions::reorder(out);
    for (field, reason) in [
        ("services", "WCDN runs no services"),
        ("bulkRedirectsPath", "move those redirects to _redirects"),
    ] {
        if !config[field].is_null() {
            out.unsupported(format!("{field}; {reason}").into());
        }
    }
    for (field, reason) in [
        ("cleanUrls", "pages are served both with and without .html"),
        ("trailingSlash", "URLs of folders end with a slash, and other URLs do not"),
        ("crons", "WCDN runs no functions"),
    ] {
        if !config[field].is_null() {
            out.warn(&format!(
                "not converted: {field}; {reason}; remove the field to silence this warning"
            ));
        }
    }
    out.function_folders = ["api", "middleware.js", "middleware.ts"].map(str::to_owned).into();
    out.output_folder = config["outputDirectory"].as_str().map(Into::into);
}

/// Converts an entry of the older `routes` list.
fn convert_route(route: &Value, is_after_files: bool, out: &mut Conversion) -> Result<(), Skipped> {
    check_fields(route, ROUTE, out);
    if route["methods"].is_array() && !list(&route["methods"]).contains(&"GET".into()) {
        out.unsupported("sites return 405 for methods other than GET, HEAD and OPTIONS".into());
        return Ok(());
    }
    let status = number(&route["status"]).or(number(&route["statusCode"])).unwrap_or(200);
    let location = string(&route["headers"], &["Location", "location"]).ok();
    let target = location
        .or(string(route, &["dest", "destination"]).ok())
        .or((status >= 400).then_some("/404.html"));
    if let Some(target) = target {
        // The target of a rewrite is often a path in the project, so it must not hide the files of the build.
        let is_catch_all = ["/(.*)", "/.*"].contains(&string(route, &["src"]).unwrap_or_default());
        let is_forced = !is_after_files && status >= 300 && (status != 404 || !is_catch_all);
        add_redirect(route, target, &format!("{status}{}", if is_forced { "!" } else { "" }), out)?;
    }
    if location.is_none() && (target.is_none() || !route["headers"].is_null()) {
        for from in header_paths(route, out)? {
            out.headers(&from, &route["headers"])?;
        }
    }
    Ok(())
}

/// Reads a number, with or without quotes.
fn number(value: &Value) -> Option<u64> {
    plain(value).trim().parse().ok()
}

fn add_redirect(
    rule: &Value,
    target: &str,
    status: &str,
    out: &mut Conversion,
) -> Result<(), Skipped> {
    let is_gate = login::is_page(target);
    let is_credential =
        |condition: &Value| is_gate || login::is_credential(&plain(&condition["key"]));
    let sources = sources(rule, &["https", "http"], status == "200", out);
    if list(&rule["missing"]).iter().any(is_credential)
        || sources.is_err() && ["404!", "410!"].contains(&status)
    {
        out.refuse("a rule that denies requests");
    }
    let sources = sources?;
    let mut targets = Vec::new();
    for (_, pattern) in &sources {
        let Some(to) = pattern.target(target, &mut out.budget) else {
            let paths = sources.iter().map(|(origin, pattern)| url(origin, &pattern.path()));
            let reason = "its destination is too long, or uses a second wildcard";
            return Err(skipped(reason, UnsupportedCause::Target, paths));
        };
        targets.push(rooted(&to));
    }
    for ((origin, pattern), to) in sources.iter().zip(targets) {
        let mut from = url(origin, &pattern.path());
        if status.starts_with('3')
            && from.trim_end_matches('/') == to.replace(":splat", "*").trim_end_matches('/')
        {
            out.warn("not converted: edges add or remove a trailing slash according to the files");
            continue;
        }
        if is_gate
            && !rule["src"].is_null()
            && from != "/*"
            && !to.starts_with(from.trim_end_matches('*'))
        {
            out.guarded.push(from.clone());
        }
        // The folder itself must not match, because its two spellings would redirect to each other.
        if status.starts_with('3') && from == format!("{to}/*") {
            from = format!("{to}/:page/*");
        }
        if pattern.widens_parameter() {
            out.warn("a parameter inside a segment became *, which also matches slashes");
        }
        for path in pattern.exception_paths() {
            exceptions::add(&url(origin, &path), out);
        }
        out.redirect([&*from, &to, status]);
    }
    Ok(())
}

/// Returns the paths or URLs of a header rule.
fn header_paths(rule: &Value, out: &mut Conversion) -> Result<Vec<String>, String> {
    // Header rules for HTTPS apply to both schemes.
    let sources = sources(rule, &["https"], false, out).map_err(|skipped| skipped.reason)?;
    Ok(sources.iter().map(|(origin, pattern)| url(origin, &pattern.path())).collect())
}

/// Returns the patterns that a rule matches, each with its scheme and host, or with an empty string.
fn sources(
    rule: &Value,
    schemes: &[&str],
    allows_exceptions: bool,
    out: &mut Conversion,
) -> Result<Vec<(String, Pattern)>, Skipped> {
    let source = string(rule, &["source", "src"])?;
    let conditions = list(&rule["has"]);
    let host = conditions
        .iter()
        .filter(|condition| condition["type"] == "host")
        .find_map(|condition| condition["value"].as_str())
        .filter(|host| host.len() <= MAX_HOST_BYTES);
    let origins: Vec<String> = match host {
        None => vec![String::new()],
        Some(host) => {
            let host = host.replace(['\\', '^', '$'], "");
            schemes.iter().map(|scheme| format!("{scheme}://{host}")).collect()
        }
    };
    let unsupported_pattern = "its regular expression has no equivalent with placeholders and *";
    let syntax = if rule["src"].is_null() { Syntax::Path } else { Syntax::Regex };
    let Some(patterns) = expand(source, syntax, &mut out.budget) else {
        let path = covering_path(source, syntax);
        let paths = origins.iter().map(|origin| url(origin, &path));
        return Err(skipped(unsupported_pattern, UnsupportedCause::Pattern, paths));
    };
    let mut sources = Vec::new();
    for origin in &origins {
        sources.extend(patterns.iter().map(|pattern| (origin.clone(), pattern.clone())));
    }
    let paths = sources.iter().map(|(origin, pattern)| url(origin, &pattern.path()));
    if conditions.len() > usize::from(host.is_some()) || !list(&rule["missing"]).is_empty() {
        let reason = "rules cannot match headers, cookies or query parameters";
        return Err(skipped(reason, UnsupportedCause::Condition, paths));
    }
    if !allows_exceptions && patterns.iter().any(Pattern::has_exceptions) {
        return Err(skipped(unsupported_pattern, UnsupportedCause::Pattern, paths));
    }
    Ok(sources)
}

fn url(origin: &str, path: &str) -> String {
    format!("{origin}{}", rooted(path))
}

fn skipped(reason: &str, cause: UnsupportedCause, paths: impl Iterator<Item = String>) -> Skipped {
    let errors = paths.map(|path| ErrorRule::new(&to_word(&path), cause)).collect();
    Skipped { reason: reason.to_owned(), errors }
}
