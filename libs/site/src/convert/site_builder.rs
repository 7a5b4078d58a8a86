//! The `ws-resources.json` of site-builder, the tool that publishes Walrus Sites.

use std::cmp::Reverse;

use serde_json::Value;

use super::{
    Conversion, ConvertedRule,
    fields::{FieldType, Schema, check_fields},
    list, plain, rooted, string,
};

const CONFIG: &Schema = &[
    (FieldType::Table, "redirects routes headers"),
    (FieldType::TextList, "ignore"),
    (FieldType::Any, "$schema metadata object_id site_name site-name site_object_id"),
];

const REDIRECT: &Schema = &[(FieldType::Any, "location status_code")];

/// Returns whether JSON has this format. Vercel's sections are lists.
pub(super) fn is_format(config: &Value) -> bool {
    ["routes", "headers", "redirects"].iter().any(|section| config[section].is_object())
        || config["ignore"].is_array()
}

pub(super) fn convert(config: &Value, out: &mut Conversion) {
    check_fields(config, CONFIG, out);
    // A portal tries redirects before routes, and the longest pattern first.
    let literal_length =
        |rule: &ConvertedRule| Reverse(rule.text.replace(":any", "").replace('*', "").find(' '));
    out.for_each(config, "redirects", |out, glob, rule| {
        check_fields(rule, REDIRECT, out);
        let segments =
            glob.split('/').map(|it| if it == "*" && !glob.contains("**") { ":any" } else { it });
        let from = segments.collect::<Vec<_>>().join("/").replace("**/*", "*").replace("**", "*");
        out.redirect([&*rooted(&from), string(rule, &["location"])?, &plain(&rule["status_code"])]);
        Ok(())
    });
    out.rules.sort_by_cached_key(literal_length);
    let start = out.rules.len();
    out.for_each(config, "routes", |out, pattern, target| {
        out.redirect([
            &*rooted(pattern),
            &rooted(target.as_str().ok_or("its target is not a string")?),
            "200",
        ]);
        Ok(())
    });
    out.rules[start..].sort_by_cached_key(literal_length);
    let (mut headers, start) = (Vec::new(), out.rules.len());
    out.for_each(config, "headers", |out, glob, values| {
        let mut values = values.clone();
        if let Some(values) = values.as_object_mut() {
            values.retain(|_, value| value != "identity");
        }
        for path in request_paths(rooted(glob).replace("**/*", "*")) {
            out.headers(&path, &values)?;
        }
        headers
            .push(((glob.matches('/').count(), !glob.contains('*')), out.rules.split_off(start)));
        Ok(())
    });
    // The most specific pattern wins, so it comes last.
    headers.sort_by_key(|(specificity, _)| *specificity);
    out.rules.extend(headers.into_iter().flat_map(|(_, rules)| rules));
    // In these globs, `*` also matches slashes.
    let ignored = list(&config["ignore"]).iter().filter_map(Value::as_str).map(rooted);
    out.guarded = ignored.clone().collect();
    out.private = ignored
        .map(|glob| if glob.contains("**") { glob } else { glob.replace("/*", "/**/*") })
        .collect();
}

/// Returns the URL paths of the files that a glob matches. An index page is also served at its folder.
fn request_paths(glob: String) -> Vec<String> {
    match (glob.strip_suffix("/index.html"), glob.strip_suffix("/*.html")) {
        (Some(folder), _) => vec![format!("{folder}/"), glob],
        (_, Some(folder)) => vec![format!("{folder}/"), format!("{folder}/*/"), glob],
        _ => vec![glob],
    }
}
