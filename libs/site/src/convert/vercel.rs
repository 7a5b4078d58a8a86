//! Vercel's `vercel.json`.

use serde_json::Value;

use super::{
    Conversion,
    fields::{FieldType, Schema, check_fields},
    list, login, plain, rooted, string,
    vercel_pattern::{Pattern, Syntax, expand},
};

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
        // Header rules for HTTPS apply to both schemes.
        for (from, _) in sources(rule, &["https"], false)? {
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
                Err(format!("the phase {phase:?} is not supported"))
            }
        }
        None => convert_route(route, is_after_files, out),
    });
    for (field, reason) in [
        ("cleanUrls", "pages are served both with and without .html"),
        ("trailingSlash", "URLs of folders end with a slash, and other URLs do not"),
        ("functions", "WCDN runs no functions"),
        ("crons", "WCDN runs no functions"),
        ("services", "WCDN runs no services"),
        ("bulkRedirectsPath", "move those redirects to _redirects"),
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
fn convert_route(route: &Value, is_after_files: bool, out: &mut Conversion) -> Result<(), String> {
    check_fields(route, ROUTE, out);
    if route["methods"].is_array() && !list(&route["methods"]).contains(&"GET".into()) {
        out.warn("not converted: sites accept only GET, HEAD and OPTIONS");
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
        for (from, _) in sources(route, &["https"], false)? {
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
) -> Result<(), String> {
    let is_gate = login::is_page(target);
    let is_credential =
        |condition: &Value| is_gate || login::is_credential(&plain(&condition["key"]));
    let sources = sources(rule, &["https", "http"], status == "200");
    if list(&rule["missing"]).iter().any(is_credential)
        || sources.is_err() && ["404!", "410!"].contains(&status)
    {
        out.refuse("a rule that denies requests");
    }
    for (mut from, pattern) in sources? {
        let to = rooted(&pattern.target(target)?);
        if status.starts_with('3')
            && from.trim_end_matches('/') == to.replace(":splat", "*").trim_end_matches('/')
        {
            return Err("edges add or remove a trailing slash according to the files".into());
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
        if pattern.ignores_exceptions {
            out.warn("the pattern's exceptions are not converted, so the rewrite applies to them too if they have no file");
        }
        out.redirect([&*from, &to, status]);
    }
    Ok(())
}

/// Returns the paths or URLs that a rule matches. If `may_widen` is set, they may match more than the rule does.
fn sources(
    rule: &Value,
    schemes: &[&str],
    may_widen: bool,
) -> Result<Vec<(String, Pattern)>, String> {
    let origins = match (list(&rule["has"]), list(&rule["missing"])) {
        ([], []) => vec![String::new()],
        ([has], []) if has["type"] == "host" => {
            let host = string(has, &["value"])?.replace(['\\', '^', '$'], "");
            schemes.iter().map(|scheme| format!("{scheme}://{host}")).collect()
        }
        _ => return Err("rules cannot match headers, cookies or query parameters".into()),
    };
    let syntax = if rule["src"].is_null() { Syntax::Path } else { Syntax::Regex };
    let patterns = expand(string(rule, &["source", "src"])?, syntax)
        .filter(|all| may_widen || all.iter().all(|it| !it.ignores_exceptions));
    let patterns =
        patterns.ok_or("its regular expression has no equivalent with placeholders and *")?;
    let on_origin = |origin| {
        patterns.iter().map(move |it| (format!("{origin}{}", rooted(&it.path())), it.clone()))
    };
    Ok(origins.iter().flat_map(on_origin).collect())
}
