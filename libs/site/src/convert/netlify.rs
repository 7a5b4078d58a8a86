//! Netlify's `netlify.toml`.

use std::path::Path;

use serde_json::Value;

use super::{
    Conversion, Skipped,
    fields::{FieldType, Schema, check_fields, check_types},
    text::{plain, rooted, string, to_word},
};
use crate::{
    ignored::excerpt,
    unsupported::{ErrorRule, UnsupportedCause},
};

const CONFIG: &Schema = &[
    (FieldType::List, "redirects headers"),
    (FieldType::Table, "build context"),
    (FieldType::Any, "edge_functions functions"),
    // Settings of Netlify's builds and platform.
    (FieldType::Any, "database db dev images integrations plugins settings Settings template"),
];

/// The fields of `[build]` that the converter reads.
const BUILD: &Schema = &[(FieldType::Text, "base publish functions edge_functions")];

const REDIRECT: &Schema = &[
    (FieldType::Any, "from origin status query conditions"),
    (FieldType::Text, "to destination signed"),
    (FieldType::LooseBoolean, "force"),
    (FieldType::Table, "params parameters"),
];

const HEADER_RULE: &Schema = &[(FieldType::Any, "for values")];

pub(super) fn convert(config: &Value, out: &mut Conversion) {
    check_fields(config, CONFIG, out);
    // Netlify runs edge functions before it applies redirects.
    out.for_each(config, "edge_functions", |_, _, function| Err(skip_edge_function(function)));
    out.for_each(config, "redirects", |out, _, rule| convert_redirect(rule, out));
    out.for_each(config, "headers", |out, _, rule| {
        check_fields(rule, HEADER_RULE, out);
        // Joining a list with commas would change its passwords.
        let mut values = rule["values"].as_object().into_iter().flatten();
        if values.any(|(name, value)| name.eq_ignore_ascii_case("basic-auth") && !value.is_string())
        {
            return Err("Basic-Auth must be one string, with spaces between its pairs".into());
        }
        out.headers(&rooted(string(rule, &["for"])?), &rule["values"])
    });
    for (name, section) in
        config["context"].as_object().into_iter().chain(config.as_object()).flatten()
    {
        for rules in [&section["redirects"], &section["headers"]] {
            if !rules.is_null() {
                let reason = format!(
                    "the rules under {:?}; only top-level [[redirects]] and [[headers]] apply",
                    excerpt(name)
                );
                match name.as_str() {
                    "production" => out.skip(&rules.to_string(), reason.into()),
                    _ => out.ignore(&rules.to_string(), &reason),
                }
            }
        }
    }
    let build = &config["build"];
    check_types(build, BUILD, out);
    let functions =
        [&build["functions"], &build["edge_functions"], &config["functions"]["directory"]];
    out.function_folders = functions
        .iter()
        .filter_map(|it| Some(rooted(it.as_str()?).trim_matches('/').to_owned()))
        .collect();
    out.output_folder = build["publish"]
        .as_str()
        .map(|it| Path::new(&plain(&build["base"])).join(it.trim_start_matches('/')));
}

fn skip_edge_function(function: &Value) -> Skipped {
    // A function for every path is middleware, which passes requests on to the site.
    let path = function["path"].as_str().filter(|path| *path != "/*");
    let error = path.map(|path| ErrorRule::new(&to_word(path), UnsupportedCause::Function));
    Skipped { reason: "WCDN runs no functions".to_owned(), errors: Vec::from_iter(error) }
}

fn convert_redirect(rule: &Value, out: &mut Conversion) -> Result<(), Skipped> {
    let from = rooted(string(rule, &["from", "origin"])?);
    if ["conditions", "query"].iter().any(|field| rule.get(field).is_some_and(|it| !it.is_object()))
    {
        let errors = vec![ErrorRule::new(&to_word(&from), UnsupportedCause::Condition)];
        return Err(Skipped {
            reason: "its conditions or query are not a table".to_owned(),
            errors,
        });
    }
    let pairs = |fields: &[&str]| -> Vec<String> {
        let entries = fields.iter().filter_map(|field| rule[field].as_object()).flatten();
        entries.map(|(name, value)| format!("{name}={}", plain(value).replace(' ', ""))).collect()
    };
    let mut words = vec![from];
    words.extend(pairs(&["query", "params", "parameters"]));
    words.extend(string(rule, &["to", "destination"]).map(rooted));
    let status = rule.get("status").map_or_else(|| "301".to_owned(), plain);
    words.push(if plain(&rule["force"]) == "true" {
        format!("{}!", status.trim_end_matches('!'))
    } else {
        status
    });
    words.extend(pairs(&["conditions"]));
    words.extend(string(rule, &["signed", "signing", "sign"]).map(|_| "Sign=".to_owned()));
    out.redirect(words.iter().map(String::as_str));
    check_fields(rule, REDIRECT, out);
    Ok(())
}
