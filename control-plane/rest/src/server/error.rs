//! Why a request is refused, as HTTP tells it: every status is chosen here.

use axum::response::{IntoResponse, Response};
use http::{
    HeaderName, HeaderValue, StatusCode,
    header::{ACCEPT_ENCODING, CONNECTION, SEC_WEBSOCKET_VERSION, UPGRADE},
};
use serde::Serialize;
use tonic::Code;
use utoipa::ToSchema;
use wcdn_core::refusal::{Refusal, Violation};
use wcdn_json::{InvalidField, review::Risk};
use wcdn_store::vaults::model::VaultSettings;

/// Why a request is refused.
#[derive(Debug)]
pub(crate) enum Problem {
    /// The call says so.
    Refused(Refusal),
    /// Nothing is at this path.
    NoPath,
    /// Something is, but it is not asked for so.
    Method,
    /// The body is of another kind than it must be.
    MediaType {
        /// What it must be.
        wanted: &'static str,
    },
    /// The body is larger than it may be.
    TooLarge {
        /// Bytes.
        most: usize,
    },
    /// The body did not come.
    Broken,
    /// A header is needed by which nothing is overwritten unseen.
    PreconditionMissing,
    /// It is another revision by now.
    PreconditionFailed {
        /// What is told.
        message: String,
    },
    /// It took too long.
    Overdue,
    /// What is at this path is spoken to by a WebSocket only.
    NoSocket,
    /// The body is packed.
    Packed,
}

/// Codes that only HTTP has, with their status; `docs/reference/errors.md` lists them for callers.
pub(crate) const OWN: [(&str, StatusCode); 9] = [
    ("PATH_UNKNOWN", StatusCode::NOT_FOUND),
    ("METHOD_NOT_ALLOWED", StatusCode::METHOD_NOT_ALLOWED),
    ("MEDIA_TYPE_UNSUPPORTED", StatusCode::UNSUPPORTED_MEDIA_TYPE),
    ("BODY_TOO_LARGE", StatusCode::PAYLOAD_TOO_LARGE),
    ("BODY_BROKEN", StatusCode::BAD_REQUEST),
    ("PRECONDITION_REQUIRED", StatusCode::PRECONDITION_REQUIRED),
    ("PRECONDITION_FAILED", StatusCode::PRECONDITION_FAILED),
    ("DEADLINE", StatusCode::GATEWAY_TIMEOUT),
    ("UPGRADE_REQUIRED", StatusCode::UPGRADE_REQUIRED),
];

/// An error response in the problem details format (RFC 9457), extended with an `error` object.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ProblemDocument {
    /// URL of the documentation for the error code.
    #[serde(rename = "type")]
    #[schema(rename = "type", example = "/docs/errors#SCOPE_MISSING")]
    kind: String,
    /// Name of the HTTP status.
    title: String,
    status: u16,
    /// Description of the error and how to fix it.
    detail: String,
    /// Path of the request.
    instance: String,
    error: ErrorBody,
}

/// Error details, in the format that all WCDN errors use.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ErrorBody {
    /// Stable, machine-readable error code.
    #[schema(example = "SCOPE_MISSING")]
    code: String,
    /// Human-readable error message.
    message: String,
    /// Request ID, for finding the request in logs.
    request_id: String,
    /// The invalid fields of the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    fields: Vec<FieldProblem>,
    /// The risks that stopped a deploy or an upload. Up to 1,000 of each kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    risks: Vec<Risk>,
}

/// An invalid field of a request.
#[derive(Debug, Serialize, ToSchema)]
struct FieldProblem {
    #[schema(example = "ids[3]")]
    field: String,
    /// Description of the invalid value and how to fix it.
    problem: String,
}

/// What callers by REST have sent where calls name fields of gRPC. What is not here has the same name.
const SENT_AS: [(&str, &str); 58] = [
    ("trust_rule", "trustRule"),
    ("all_tenants", "allTenants"),
    ("all_files", "allFiles"),
    ("all_rules", "allRules"),
    ("all_vaults", "allVaults"),
    ("any_type", "anyType"),
    ("upload_url", "uploadUrl"),
    ("device_code", "deviceCode"),
    ("user_code", "userCode"),
    ("exclude_sites", "excludeSites"),
    ("expires_before", "expiresBefore"),
    ("blob_id", "blobId"),
    ("filter", "query"),
    ("list", "body"),
    ("pool", "body"),
    ("settings", "body"),
    ("channel", "body"),
    ("for_ms", "for"),
    ("built_in", "builtIn"),
    ("source", "url"),
    ("page_token", "cursor"),
    ("page_size", "limit"),
    ("revision", "If-Match"),
    ("revisions", "If-Match"),
    ("idempotency_token", "Idempotency-Key"),
    ("per_minute", "perMinute"),
    ("expires_at_ms", "expiresAt"),
    ("expires_in_ms", "expiresIn"),
    ("grace_ms", "grace"),
    ("grace_s", "grace"),
    ("head_only", "headOnly"),
    ("any_branch", "anyBranch"),
    ("at_ms", "at"),
    ("from_ms", "from"),
    ("until_ms", "until"),
    ("step_ms", "step"),
    ("by_bytes", "by"),
    ("request_id", "requestId"),
    ("dry_run", "dryRun"),
    ("max_file", "maxFile"),
    ("max_bytes", "maxBytes"),
    ("force_https", "forceHttps"),
    ("make_public", "makePublic"),
    ("primary_domain", "primaryDomain"),
    ("member_only", "memberOnly"),
    ("rotate_every_days", "rotateEveryDays"),
    ("ends_if_not_rotated", "endsIfNotRotated"),
    ("vault_prefix", "vaultPrefix"),
    ("create_vault", "createVault"),
    ("allow_wider_access", "allowWiderAccess"),
    ("number", "version"),
    ("content_id", "blobId"),
    ("certificate_pem", "certificatePem"),
    ("key_pem", "keyPem"),
    ("max_frost_per_day", "maxFrostPerDay"),
    ("traffic_cap_bytes", "trafficCapBytes"),
    ("warm_allowance_bytes", "warmAllowanceBytes"),
    ("default_warm_allowance", "warmAllowanceBytes"),
];

/// Messages within others, whose fields stand for themselves in JSON.
const FLAT: [&str; 7] =
    ["pool.", "settings.", "filter.", "source.", "rule.", "channel.settings.", "channel."];

/// What the one thing is called that a path names.
const ONE: [&str; 7] = ["ids", "key", "change_id", "job_id", "webhook", "tenant", "person"];

/// What a caller by REST has sent as this field; `names_one` if its path named what it is about.
fn sent_as(field: &str, names_one: bool) -> String {
    let field = FLAT.iter().find_map(|outer| field.strip_prefix(outer)).unwrap_or(field);
    let (name, place) = field.split_at(field.find(['[', '.']).unwrap_or(field.len()));
    if names_one && ONE.contains(&name) {
        return "id".to_owned();
    }
    let listed = SENT_AS.iter().find(|(named, _)| *named == name).map(|(_, sent)| *sent);
    let sent = listed.or_else(|| VaultSettings::json_name(name)).unwrap_or(name);
    format!("{sent}{place}")
}

/// The status of a refusal.
pub(crate) fn status(reason: &str, code: Code) -> StatusCode {
    match (reason, code) {
        (
            "ORIGINS_CHANGED"
            | "KEY_CHANGED"
            | "VAULT_CHANGED"
            | "FILE_CHANGED"
            | "SETTINGS_CHANGED"
            | "ALERT_RULE_CHANGED"
            | "ALERT_CHANNEL_CHANGED",
            _,
        ) => StatusCode::PRECONDITION_FAILED,
        ("FILE_TOO_LARGE", _) => StatusCode::PAYLOAD_TOO_LARGE,
        ("MEDIA_TYPE_REFUSED", _) => StatusCode::UNSUPPORTED_MEDIA_TYPE,
        ("FILE_INFECTED" | "FILE_UNSCANNABLE", _) => StatusCode::UNPROCESSABLE_ENTITY,
        ("UPLOADS_FULL", _) => StatusCode::INSUFFICIENT_STORAGE,
        ("UPLOAD_BUSY", _) => StatusCode::LOCKED,
        ("UPLOAD_EXPIRED", _) => StatusCode::GONE,
        // As tus has it.
        ("CHECKSUM_DIFFERS", _) => StatusCode::from_u16(460).expect("it is in range"),
        ("RATE_LIMITED" | "TOO_MANY_FAILURES", _) => StatusCode::TOO_MANY_REQUESTS,
        ("OVERLOADED", _) => StatusCode::SERVICE_UNAVAILABLE,
        ("LOG_TRUNCATED", _) => StatusCode::GONE,
        (_, Code::Unauthenticated) => StatusCode::UNAUTHORIZED,
        (_, Code::PermissionDenied) => StatusCode::FORBIDDEN,
        (_, Code::InvalidArgument) => StatusCode::BAD_REQUEST,
        (_, Code::NotFound | Code::Unimplemented) => StatusCode::NOT_FOUND,
        (_, Code::Unavailable | Code::Cancelled) => StatusCode::SERVICE_UNAVAILABLE,
        (_, Code::DeadlineExceeded) => StatusCode::GATEWAY_TIMEOUT,
        // What cannot be done as things are.
        _ => StatusCode::CONFLICT,
    }
}

impl Problem {
    /// Its stable code, and its status.
    pub(crate) fn code(&self) -> (&'static str, StatusCode) {
        match self {
            Self::Refused(refusal) => {
                let reason = refusal.reason();
                (reason, status(reason, refusal.code()))
            }
            Self::NoPath => OWN[0],
            Self::Method => OWN[1],
            Self::MediaType { .. } | Self::Packed => OWN[2],
            Self::TooLarge { .. } => OWN[3],
            Self::Broken => OWN[4],
            Self::PreconditionMissing => OWN[5],
            Self::PreconditionFailed { .. } => OWN[6],
            Self::Overdue => OWN[7],
            Self::NoSocket => OWN[8],
        }
    }

    fn message(&self, told: &[Violation]) -> String {
        match self {
            Self::Refused(Refusal::Invalid { .. }) => {
                Refusal::Invalid { violations: told.to_vec() }.message()
            }
            Self::Refused(refusal) => refusal.message(),
            Self::NoPath => "path not found; see /docs for the API reference".into(),
            Self::Method => "method not allowed for this path; see the Allow header".into(),
            Self::MediaType { wanted } => {
                format!("unsupported content type; send content-type: {wanted}")
            }
            Self::TooLarge { most } => format!("the request body is too large; the maximum is {most} bytes"),
            Self::Broken => "the request body was interrupted; send the request again".into(),
            Self::PreconditionMissing => {
                "the If-Match header is required to prevent lost updates; send the resource's ETag, or \"*\" \
                 to overwrite any revision"
                    .into()
            }
            Self::PreconditionFailed { message } => message.clone(),
            Self::Overdue => "the request timed out; try again".into(),
            Self::NoSocket => "this path requires a WebSocket upgrade over HTTP/1.1; for server-sent events, use /api/v1/live"
                .into(),
            Self::Packed => "compressed request bodies are not supported; omit Content-Encoding".into(),
        }
    }

    /// What else a client needs to do better.
    fn headers(&self) -> &'static [(HeaderName, &'static str)] {
        const SOCKET: [(HeaderName, &str); 3] =
            [(UPGRADE, "websocket"), (CONNECTION, "upgrade"), (SEC_WEBSOCKET_VERSION, "13")];
        const UNPACKED: [(HeaderName, &str); 1] = [(ACCEPT_ENCODING, "identity")];
        match self {
            Self::NoSocket => &SOCKET,
            Self::Packed => &UNPACKED,
            _ => &[],
        }
    }

    /// As it is told; `names_one` if the path named what it is about.
    pub(crate) fn document(
        &self,
        instance: &str,
        request_id: &str,
        names_one: bool,
    ) -> ProblemDocument {
        let (code, status) = self.code();
        let (violations, risks) = match self {
            Self::Refused(refusal) => (refusal.violations(), refusal.risks()),
            _ => Default::default(),
        };
        let sent = |Violation { field, problem }: &Violation| Violation {
            field: sent_as(field, names_one),
            problem: problem.clone(),
        };
        let violations: Vec<Violation> = violations.iter().map(sent).collect();
        let message = self.message(&violations);
        let field = |Violation { field, problem }| FieldProblem { field, problem };
        ProblemDocument {
            kind: format!("/docs/errors#{code}"),
            title: status.canonical_reason().unwrap_or_default().to_owned(),
            status: status.as_u16(),
            detail: message.clone(),
            instance: instance.to_owned(),
            error: ErrorBody {
                code: code.to_owned(),
                message,
                request_id: request_id.to_owned(),
                fields: violations.into_iter().map(field).collect(),
                risks: risks.iter().cloned().map(Risk::from).collect(),
            },
        }
    }
}

impl From<InvalidField> for Problem {
    fn from(InvalidField { field, problem }: InvalidField) -> Self {
        Refusal::invalid(field, problem).into()
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// `request` makes the body, which tells the request's name.
impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (_, status) = self.code();
        let mut response = status.into_response();
        for (name, value) in self.headers() {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        response.extensions_mut().insert(std::sync::Arc::new(self));
        response
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeSet, HashMap};

    use prost::Message as _;
    use prost_types::{DescriptorProto, FileDescriptorSet};
    use serde_json::Value;
    use wcdn_proto::pb::DESCRIPTORS;

    use super::*;

    /// Fields that REST does not have: the list of operators comes from a URL only, and events without an end
    /// have a path of their own. JSON turns a vault default off with `false`. Only gRPC deploys have `immutable`.
    /// REST states a `precondition` with its method and `If-Match`.
    const NOT_SENT: [&str; 8] = [
        "document",
        "follow",
        "no_batch",
        "no_renew",
        "no_strict_images",
        "show_old_versions",
        "immutable",
        "precondition",
    ];

    /// The fields of every request of an operator, as calls name them.
    fn named_by_calls() -> BTreeSet<String> {
        let set = FileDescriptorSet::decode(DESCRIPTORS).unwrap();
        let messages: HashMap<String, DescriptorProto> = set
            .file
            .iter()
            .flat_map(|file| file.message_type.iter().map(move |it| (file.package(), it)))
            .map(|(package, it)| (format!(".{package}.{}", it.name()), it.clone()))
            .collect();
        let requests = messages
            .iter()
            .filter(|(name, _)| name.starts_with(".wcdn.admin.v1.") && name.ends_with("Request"));
        let mut named = BTreeSet::new();
        for field in requests.flat_map(|(_, request)| &request.field) {
            named.insert(field.name().to_owned());
            let inner = messages
                .get(field.type_name())
                .filter(|_| FLAT.contains(&format!("{}.", field.name()).as_str()));
            for inner in inner.iter().flat_map(|it| &it.field) {
                named.insert(format!("{}.{}", field.name(), inner.name()));
                named.insert(inner.name().to_owned());
            }
        }
        named
    }

    /// What callers may send: parameters, and fields of bodies.
    fn sent(described: &Value, all: &mut BTreeSet<String>) {
        match described {
            Value::Object(object) => {
                if let (Some(name), true) = (object.get("name"), object.contains_key("in")) {
                    all.extend(name.as_str().map(str::to_owned));
                }
                let properties = object.get("properties").and_then(Value::as_object);
                all.extend(properties.into_iter().flatten().map(|(name, _)| name.clone()));
                object.values().for_each(|value| sent(value, all));
            }
            Value::Array(values) => values.iter().for_each(|value| sent(value, all)),
            _ => {}
        }
    }

    #[test]
    fn error_fields_use_their_request_names() {
        let described =
            serde_json::from_str(include_str!("../../../../docs/openapi.json")).unwrap();
        let mut known = BTreeSet::from(["body", "query"].map(str::to_owned));
        sent(&described, &mut known);
        let named = named_by_calls();
        assert!(named.contains("filter.request_id") && named.contains("per_minute"), "{named:?}");
        for field in named {
            let told = [sent_as(&field, false), sent_as(&field, true)];
            let is_known = told.iter().any(|told| known.contains(told));
            let is_not_sent = NOT_SENT.iter().any(|name| field.ends_with(name));
            assert!(is_known || is_not_sent, "{field} is told as {told:?}, which nobody sends");
        }
    }

    #[test]
    fn error_field_keeps_its_index_and_a_path_parameter_is_named_id() {
        assert_eq!(sent_as("pool.origins[3].name", false), "origins[3].name");
        assert_eq!(sent_as("scopes[1]", false), "scopes[1]");
        assert_eq!(sent_as("ids[0]", true), "id");
        assert_eq!(sent_as("ids[0]", false), "ids[0]");
        let refusal = Refusal::invalid("filter.request_id", "is too long");
        let document = Problem::from(refusal).document("/", "a", false);
        assert_eq!(document.error.fields[0].field, "requestId");
        assert!(document.detail.contains("requestId is too long"), "{}", document.detail);
    }
}
