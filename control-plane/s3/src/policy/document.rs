//! Recognition of the one supported bucket policy: everyone may read every object.

use serde_json::{Map, Value, json};
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};

/// Actions that tools add to `s3:GetObject`, in lowercase. They are accepted, but not granted.
const IGNORED_ACTIONS: [&str; 3] = ["s3:getbucketlocation", "s3:getobjectversion", "s3:listbucket"];

/// Returns `MalformedPolicy` for an invalid policy, and `NotImplemented` for one with any other meaning.
pub(super) fn check_public_read(document: &[u8], bucket: &str) -> S3Result<()> {
    let policy: Map<String, Value> =
        serde_json::from_slice(document).map_err(|error| malformed(&error.to_string()))?;
    let mut statements: &[Value] = &[];
    for (name, value) in &policy {
        match (name.as_str(), value.as_str()) {
            ("Statement", _) => statements = as_list(value),
            ("Version", Some("2012-10-17" | "2008-10-17")) | ("Id", Some(_)) => {}
            _ => return Err(malformed(&format!("{name} cannot be {value}"))),
        }
    }
    if statements.is_empty() {
        return Err(malformed("it has no Statement"));
    }
    let mut is_public = false;
    for statement in statements {
        is_public |= allows_reading(statement, bucket)?;
    }
    if is_public { Ok(()) } else { Err(unsupported("a policy that does not publish the objects")) }
}

/// Validates a statement, and returns whether it allows `s3:GetObject` on all objects.
fn allows_reading(statement: &Value, bucket: &str) -> S3Result<bool> {
    match statement["Effect"].as_str() {
        Some("Allow") => {}
        Some("Deny") => return Err(unsupported("Deny")),
        _ => return Err(malformed("each statement needs the Effect Allow or Deny")),
    }
    for (name, value) in statement.as_object().into_iter().flatten() {
        match name.as_str() {
            "Sid" | "Effect" | "Principal" | "Action" | "Resource" => {}
            "Condition" if value.as_object().is_some_and(Map::is_empty) => {}
            "Condition" | "NotAction" | "NotResource" => return Err(unsupported(name)),
            _ => return Err(malformed(&format!("an Allow statement cannot have {name}"))),
        }
    }
    let required = |name: &'static str| {
        statement.get(name).ok_or_else(|| malformed(&format!("a statement has no {name}")))
    };
    let principal = required("Principal")?;
    if ![json!("*"), json!({"AWS": "*"}), json!({"AWS": ["*"]})].contains(principal) {
        return Err(unsupported(&format!("the principal {principal}")));
    }
    let (mut reads, mut covers_objects) = (false, false);
    for action in as_list(required("Action")?) {
        match action.as_str().unwrap_or_default().to_ascii_lowercase().as_str() {
            "s3:getobject" => reads = true,
            name if IGNORED_ACTIONS.contains(&name) => {}
            _ => return Err(unsupported(&format!("the action {action}"))),
        }
    }
    let arn = format!("arn:aws:s3:::{bucket}");
    for resource in as_list(required("Resource")?) {
        match resource.as_str().and_then(|name| name.strip_prefix(arn.as_str())) {
            Some("") => {}
            Some("/*") => covers_objects = true,
            Some(path) if path.starts_with('/') => {
                return Err(unsupported(&format!("the resource {resource}")));
            }
            _ => return Err(malformed(&format!("the resource {resource} is not in {arn}"))),
        }
    }
    Ok(reads && covers_objects)
}

/// Treats a single value as a list of one.
fn as_list(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn malformed(cause: &str) -> S3Error {
    S3Code::MalformedPolicy.error(format!("the policy is invalid: {cause}"))
}

fn unsupported(feature: &str) -> S3Error {
    S3Code::NotImplemented.error(format!(
        "{feature} is not supported; a policy can only allow everyone s3:GetObject on BUCKET/*"
    ))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn statement(name: &str, value: Value) -> Value {
        let mut statement = json!({
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/*",
        });
        statement[name] = value;
        statement
    }

    fn error_of(statements: &Value) -> Option<S3Code> {
        let policy = json!({"Version": "2012-10-17", "Statement": statements}).to_string();
        check_public_read(policy.as_bytes(), "b").err().map(|error| error.code)
    }

    #[test]
    fn every_statement_must_be_an_unconditional_public_read() {
        let (other, invalid) = (Some(S3Code::NotImplemented), Some(S3Code::MalformedPolicy));
        for (name, value, expected) in [
            ("Principal", json!({"AWS": ["*"]}), None),
            ("Action", json!(["s3:ListBucket", "S3:getObject"]), None),
            ("Resource", json!(["arn:aws:s3:::b", "arn:aws:s3:::b/*"]), None),
            ("Condition", json!({}), None),
            ("Condition", json!({"Bool": {"aws:SecureTransport": "true"}}), other),
            ("Effect", json!("Deny"), other),
            ("Principal", json!({"AWS": "ann"}), other),
            ("Action", json!(["s3:GetObject", "s3:PutObject"]), other),
            ("Action", json!("s3:*"), other),
            ("Resource", json!("arn:aws:s3:::b/public/*"), other),
            ("Resource", json!("arn:aws:s3:::b2/*"), invalid),
            ("condition", json!({}), invalid),
        ] {
            let changed = statement(name, value);
            assert_eq!(error_of(&changed), expected, "{changed}");
            assert_eq!(error_of(&json!([statement("Sid", json!("")), changed])), expected);
        }
        let lists = statement("Action", json!("s3:ListBucket"));
        let bucket_only = statement("Resource", json!("arn:aws:s3:::b"));
        assert_eq!(error_of(&json!([lists, bucket_only])), other);
        assert_eq!(error_of(&json!([1])), invalid);
    }

    proptest! {
        #[test]
        fn only_the_resource_of_all_objects_is_accepted(path in "[/*?b]{0,4}") {
            let changed = statement("Resource", json!(format!("arn:aws:s3:::b{path}")));
            prop_assert_eq!(error_of(&changed).is_none(), path == "/*");
        }
    }
}
