//! What the description of the API promises.

use std::collections::BTreeSet;

use serde_json::Value;
use wcdn_core::{auth::Operation, refusal::Refusal};

use super::{error, openapi, *};

fn described() -> Value {
    let described = api_routes().description.build();
    serde_json::from_str(&openapi::finished(&described)).unwrap()
}

/// Each call: its method, path and name.
fn calls(described: &Value) -> Vec<(String, String, String)> {
    let mut calls = Vec::new();
    for (path, methods) in described["paths"].as_object().unwrap() {
        for (method, call) in methods.as_object().unwrap() {
            let id = call["operationId"].as_str().unwrap().to_owned();
            calls.push((method.clone(), path.clone(), id));
        }
    }
    calls
}

#[test]
fn checked_in_openapi_spec_is_up_to_date() {
    let described = api_routes().description.build();
    let text = openapi::finished(&described);
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
    if std::env::var_os("WCDN_WRITE_OPENAPI").is_some() {
        std::fs::write(path, &text).unwrap();
    }
    let kept = std::fs::read_to_string(path).unwrap_or_default();
    assert!(
        text == kept,
        "docs/openapi.json is not what handlers say; run the tests with WCDN_WRITE_OPENAPI=1, and look at it"
    );
}

#[test]
fn declared_endpoints_match_the_routes() {
    let endpoints = Operation::ALL.iter().flat_map(|operation| operation.rest_endpoints());
    let mut declared: Vec<&str> = endpoints.map(|endpoint| endpoint.id).collect();
    declared.extend(openapi::FOR_EVERYBODY);
    declared.sort_unstable();
    let mut routed: Vec<String> = calls(&described()).into_iter().map(|(_, _, id)| id).collect();
    routed.sort_unstable();
    assert_eq!(declared, routed);
    // REST offers `?wait=` and lists instead of these streams.
    let grpc_only = Operation::ALL.iter().filter(|it| it.rest_endpoints().is_empty());
    let grpc_only: BTreeSet<&str> = grpc_only.map(|it| it.name()).collect();
    assert_eq!(grpc_only, BTreeSet::from(["WatchFile", "WatchPins", "WatchReceipt"]));
}

#[test]
fn every_endpoint_has_a_summary_a_tag_code_samples_and_errors() {
    let described = described();
    for (path, methods) in described["paths"].as_object().unwrap() {
        for (method, call) in methods.as_object().unwrap() {
            let name = format!("{method} {path}");
            assert!(call["summary"].as_str().is_some_and(|text| !text.is_empty()), "{name}");
            assert_eq!(call["tags"].as_array().map(Vec::len), Some(1), "{name}");
            let samples = call["x-codeSamples"].as_array().unwrap();
            let languages: Vec<_> = samples.iter().map(|it| it["lang"].as_str().unwrap()).collect();
            assert_eq!(languages, ["Shell", "JavaScript", "Python", "PHP"], "{name}");
            let is_open = openapi::FOR_EVERYBODY.contains(&call["operationId"].as_str().unwrap());
            assert_eq!(call["responses"]["429"].is_object(), !is_open, "{name}");
            let has_body = call["requestBody"].is_object();
            assert_eq!(call["responses"]["415"].is_object(), has_body, "{name}");
        }
    }
}

#[test]
fn request_examples_are_not_destructive() {
    let described = described();
    let mut count = 0;
    for (_, path, id) in calls(&described) {
        let mut methods = described["paths"][&path].as_object().unwrap().values();
        let call = methods.find(|call| call["operationId"] == id.as_str()).unwrap();
        let Some(content) = call["requestBody"]["content"].as_object() else { continue };
        for (kind, content) in content {
            let example = &content["example"];
            assert!(!example.is_null(), "{id} {kind}");
            for field in ["all", "force", "expiresAt", "networks", "vaults"] {
                assert!(example.get(field).is_none(), "{id}: {example}");
            }
            count += 1;
        }
    }
    assert!(count > 8, "{count}");
}

#[test]
fn error_reference_lists_every_status() {
    let reference = include_str!("../../../../docs/reference/errors.md");
    for (reason, code) in Refusal::ALL {
        let status = error::status(reason, *code).as_u16();
        let row = format!("| `{reason}` | {code:?} | {status} |");
        assert!(reference.contains(&row), "docs/reference/errors.md lacks {row}");
    }
    for (reason, status) in error::OWN {
        let told = reference.lines().any(|line| {
            line.starts_with(&format!("| `{reason}` |"))
                && line.contains(&format!("| {} |", status.as_u16()))
        });
        assert!(told, "docs/reference/errors.md lacks {reason} {status}");
    }
}
