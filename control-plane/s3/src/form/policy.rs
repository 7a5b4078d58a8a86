//! The policy of a form upload: its expiry, and the conditions on its fields and on the size of its file.

use std::fmt::Display;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use serde_json::Value;
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};

use super::reader::Fields;
use crate::auth::body::ByteStream;

/// The fields that need no condition, in addition to those that start with `x-ignore-`.
const EXEMPT_FIELDS: [&str; 4] = ["policy", "x-amz-signature", "awsaccesskeyid", "signature"];

/// A parsed policy document.
#[derive(Debug)]
pub(super) struct Policy {
    expiration: Timestamp,
    conditions: Vec<Condition>,
    min_size: u64,
    max_size: u64,
}

#[derive(Debug)]
struct Condition {
    /// In lowercase, without "$".
    field: String,
    value: String,
    is_prefix: bool,
}

impl Policy {
    /// Parses the base64-encoded JSON of the `policy` field.
    pub(super) fn parse(encoded: &str) -> S3Result<Self> {
        let json = BASE64_STANDARD.decode(encoded.replace(['\r', '\n'], ""));
        let json = json.map_err(|_| invalid("it is not base64"))?;
        let document: Value = serde_json::from_slice(&json).map_err(invalid)?;
        let expiration = document["expiration"].as_str().filter(|time| time.contains('T'));
        let expiration = expiration
            .and_then(|time| time.parse().ok())
            .ok_or_else(|| invalid("it needs an expiration such as 2027-01-31T23:59:59Z"))?;
        let mut policy =
            Self { expiration, conditions: Vec::new(), min_size: 0, max_size: u64::MAX };
        let conditions = document["conditions"].as_array();
        for condition in conditions.ok_or_else(|| invalid("it needs a list of conditions"))? {
            policy
                .add(condition)
                .ok_or_else(|| invalid(format!("this is not a condition: {condition}")))?;
        }
        Ok(policy)
    }

    /// Checks the expiry and every condition, and that every field has a condition. An absent field counts as empty.
    pub(super) fn check(&self, fields: &Fields, now_ms: u64) -> S3Result<()> {
        let denied = |problem: String| Err(S3Code::AccessDenied.error(problem));
        if i128::from(self.expiration.as_millisecond()) <= i128::from(now_ms) {
            let expiration = self.expiration;
            return denied(format!("the form's policy expired at {expiration}; request a new one"));
        }
        for condition @ Condition { field, value, is_prefix } in &self.conditions {
            if !condition.accepts(fields.get(field).map_or("", String::as_str)) {
                let relation = if *is_prefix { "start with" } else { "be" };
                return denied(format!(
                    "the form's policy requires {field} to {relation} {value:?}"
                ));
            }
        }
        let is_allowed = |name: &str| {
            EXEMPT_FIELDS.contains(&name)
                || name.starts_with("x-ignore-")
                || self.conditions.iter().any(|condition| condition.field == name)
        };
        match fields.keys().find(|name| !is_allowed(name)) {
            Some(name) => denied(format!("the form's policy has no condition for {name:?}")),
            None => Ok(()),
        }
    }

    /// Applies `content-length-range` to the file. The stream fails as soon as it exceeds the maximum.
    pub(super) fn limit_size(&self, file: ByteStream) -> ByteStream {
        let (min, max) = (self.min_size, self.max_size);
        let limited = stream::try_unfold((file, 0_u64), move |(mut file, size)| async move {
            let bytes = file.next().await.transpose()?;
            let size = size + bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
            match bytes {
                _ if size > max => Err(S3Code::EntityTooLarge
                    .error(format!("the form's policy allows a file of at most {max} bytes"))),
                None if size < min => Err(S3Code::EntityTooSmall
                    .error(format!("the form's policy requires a file of at least {min} bytes"))),
                bytes => Ok(bytes.map(|bytes| (bytes, (file, size)))),
            }
        });
        limited.boxed()
    }

    /// Adds one element of `conditions`. Returns `None` if it is malformed.
    fn add(&mut self, condition: &Value) -> Option<()> {
        let (field, value, is_prefix) = match condition {
            Value::Object(exact) if exact.len() == 1 => {
                exact.iter().next().map(|(field, value)| (field.as_str(), value, false))?
            }
            Value::Array(list) => {
                let [operator, first, second] = list.as_slice() else { return None };
                let is_prefix = match operator.as_str()?.to_ascii_lowercase().as_str() {
                    "eq" => false,
                    "starts-with" => true,
                    "content-length-range" => {
                        self.min_size = self.min_size.max(scalar(first)?.parse().ok()?);
                        self.max_size = self.max_size.min(scalar(second)?.parse().ok()?);
                        return Some(());
                    }
                    _ => return None,
                };
                (first.as_str()?.strip_prefix('$')?, second, is_prefix)
            }
            _ => return None,
        };
        let (field, value) = (field.to_ascii_lowercase(), scalar(value)?);
        self.conditions.push(Condition { field, value, is_prefix });
        Some(())
    }
}

impl Condition {
    fn accepts(&self, value: &str) -> bool {
        match (self.is_prefix, self.field.as_str()) {
            (false, _) => value == self.value,
            // Browsers use the last type of a list, so "image/png,text/html" must not pass as an image.
            (true, "content-type") => value.split(',').all(|it| it.trim().starts_with(&self.value)),
            (true, _) => value.starts_with(&self.value),
        }
    }
}

/// Returns a string or a number as text. Clients use either for sizes and statuses.
fn scalar(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned).or_else(|| value.as_number().map(ToString::to_string))
}

fn invalid(cause: impl Display) -> S3Error {
    S3Code::InvalidPolicyDocument.error(format!("the form's policy is invalid: {cause}"))
}
