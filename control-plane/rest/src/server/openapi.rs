//! What the description of the API says beyond its handlers: who may call, what can go wrong with every
//! call, and how each is made in some languages.

use serde_json::{Value, json};
use utoipa::{
    PartialSchema as _, ToSchema as _,
    openapi::{ContactBuilder, InfoBuilder, OpenApi, OpenApiBuilder, ServerBuilder},
};
use wcdn_core::auth::{Operation, RestEndpoint};

use super::{error::ProblemDocument, examples, paths::HOME};

/// Calls that need no key.
pub(crate) const FOR_EVERYBODY: &[&str] = &["health"];

/// What a status means, where nothing else is said.
const MEANINGS: &[(u16, &str)] = &[
    (304, "The resource is unchanged: its ETag matches the If-None-Match header."),
    (400, "The request is invalid. The response lists each invalid field."),
    (401, "The API key is missing or invalid."),
    (403, "The API key does not have permission for this operation."),
    (404, "The resource was not found."),
    (409, "The request conflicts with the current state of the resource."),
    (410, "The requested data is no longer available, such as old events or an expired upload."),
    (412, "The resource was modified, so its ETag no longer matches the If-Match header."),
    (413, "The request body is too large."),
    (415, "The request body has an unsupported content type or is compressed."),
    (422, "The virus scanner found malware, or could not scan the file."),
    (423, "Another request is writing to the upload."),
    (426, "The request is not a WebSocket upgrade."),
    (428, "The If-Match header is missing."),
    (429, "The rate limit was exceeded. See the Retry-After header."),
    (503, "The service is temporarily unavailable. See the Retry-After header."),
    (504, "The request timed out."),
    (507, "The disk queue for pending uploads is full."),
];

/// What every call may be answered, and what every call with a key.
const ALL: &[u16] = &[400, 503, 504];
const KEYED: &[u16] = &[401, 403, 429];

/// What is said of the whole.
pub(crate) fn about() -> OpenApi {
    let info = InfoBuilder::new()
        .title("WCDN control plane")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(
            "Use this API to upload files to a WCDN network, manage cached content (purge, block and pin), \
             and configure origins and API keys.\n\nEvery endpoint except `/health` and those below `/sign-in/` \
             requires an API key or a session token, sent as `X-API-Key` or as \
             `Authorization: Bearer …`. Timestamps use RFC 3339. A position in the event \
             log has the form `epoch:seq`. In a log position, `epoch` is the log's generation number (unrelated \
             to Walrus epochs) and `seq` is the event's sequence number. \
             A Walrus ID identifies stored content, and is either a blob ID or a quilt patch ID. Walrus gives a \
             quilt patch ID to each small file that is stored together with others in one blob. \
             Lists are paginated: send a response's `next` value as `cursor` to get the next page. To retry a \
             purge, block or pin without applying it twice, send the same `Idempotency-Key` header. Errors \
             use `application/problem+json`, and `/docs/errors` explains every error code.",
        ))
        .contact(Some(ContactBuilder::new().name(Some("WCDN")).build()))
        .build();
    let server = ServerBuilder::new().url(HOME).build();
    OpenApiBuilder::new().info(info).servers(Some([server])).build()
}

/// The description, with what is true of every call.
pub(crate) fn finished(described: &OpenApi) -> String {
    let mut whole = serde_json::to_value(described).expect("a description is JSON");
    whole["components"]["securitySchemes"] = json!({
        "ApiKey": {"type": "apiKey", "in": "header", "name": "X-API-Key"},
        "Bearer": {"type": "http", "scheme": "bearer"},
    });
    let mut named = Vec::new();
    ProblemDocument::schemas(&mut named);
    named.push((ProblemDocument::name().into_owned(), ProblemDocument::schema()));
    for (name, schema) in named {
        let schema = serde_json::to_value(schema).expect("a description is JSON");
        whole["components"]["schemas"][name] = schema;
    }
    whole["security"] = json!([{"ApiKey": []}, {"Bearer": []}]);
    let schemas = whole["components"]["schemas"].clone();
    let paths = whole["paths"].as_object_mut().expect("there are paths");
    for (path, methods) in paths {
        for (method, call) in methods.as_object_mut().expect("a path has methods") {
            finish(path, method, call, &schemas);
        }
    }
    let mut text = serde_json::to_string_pretty(&whole).expect("a description is JSON");
    text.push('\n');
    text
}

fn finish(path: &str, method: &str, call: &mut Value, schemas: &Value) {
    let id = call["operationId"].as_str().unwrap_or_default().to_owned();
    let row = (!FOR_EVERYBODY.contains(&id.as_str())).then(|| table_row(&id));
    let has_body = call["requestBody"].is_object();
    let responses = call["responses"].as_object_mut().expect("a call has responses");
    for (_, response) in responses.iter_mut() {
        describe(response);
    }
    let problem = json!({
        "application/problem+json": {"schema": {"$ref": "#/components/schemas/ProblemDocument"}}
    });
    let responses = call["responses"].as_object_mut().expect("a call has responses");
    for status in statuses(row.map(|(_, endpoint)| endpoint), has_body) {
        let meaning = MEANINGS.iter().find(|(it, _)| *it == status);
        let (_, description) = meaning.expect("every status has a meaning");
        let response = match status {
            304 => json!({"description": description}),
            _ => json!({"description": description, "content": problem}),
        };
        responses.entry(status.to_string()).or_insert(response);
    }
    // What the handler says of itself comes first, and these in their order.
    responses.sort_keys();
    tell_patterns(call);
    if let Some((operation, endpoint)) = row {
        tell_scopes(operation, call);
        if operation.is_public() {
            call["security"] = json!([{}]);
        }
        if endpoint.accepts_idempotency_key {
            add_idempotency_key(call);
        }
    }
    examples::fill_in(call, schemas);
    call["x-codeSamples"] = examples::of(path, method, call, schemas);
}

/// Returns the statuses of a call other than success. `endpoint` is `None` for a call that needs no API key.
fn statuses(endpoint: Option<&RestEndpoint>, has_body: bool) -> Vec<u16> {
    let of_bodies: &[u16] = if has_body { &[413, 415] } else { &[] };
    match endpoint {
        Some(endpoint) => [ALL, of_bodies, KEYED, endpoint.extra_statuses].concat(),
        None => [ALL, of_bodies].concat(),
    }
}

/// A response needs words.
fn describe(response: &mut Value) {
    if response["description"].as_str().is_none_or(str::is_empty) {
        response["description"] = json!("The request succeeded.");
    }
}

/// Parameters that have one of a few words. The audit filters are not among them: an unknown value matches no entry.
const WORDS: &[(&str, &[&str])] = &[
    ("format", &["jsonl", "csv"]),
    ("kind", &["aggregator", "publisher"]),
    ("progress", &["waiting", "delivered", "failed"]),
    ("state", &["requested", "filling", "held", "degraded", "over_budget"]),
];

/// The same of one call, where others have other words.
const WORDS_OF: &[(&str, &str, &[&str])] = &[
    // As a form sends it that asks for all.
    ("listPins", "state", &["", "requested", "filling", "held", "degraded", "over_budget"]),
    ("listReservedNames", "kind", &["", "vault", "site"]),
    ("releaseReservedName", "kind", &["", "vault", "site"]),
    ("getTraffic", "format", &["json", "csv"]),
    ("getTraffic", "step", &["1m", "1h", "1d"]),
    ("getUsage", "format", &["json", "csv"]),
    ("listTop", "by", &["requests", "bytes"]),
    ("listTop", "format", &["json", "csv"]),
    (
        "listTop",
        "kind",
        &[
            "content", "name", "vault", "key", "region", "node", "referrer", "country", "status",
            "failure",
        ],
    ),
];

/// Parameters whose form can be told.
fn tell_patterns(call: &mut Value) {
    let id = call["operationId"].clone();
    let parameters = call.get_mut("parameters").and_then(Value::as_array_mut);
    for parameter in parameters.into_iter().flatten() {
        let own = WORDS_OF.iter().find(|(of, name, _)| id == *of && parameter["name"] == *name);
        let shared = || WORDS.iter().find(|(name, _)| parameter["name"] == *name);
        let words = own.map(|(_, _, words)| words).or_else(|| shared().map(|(_, words)| words));
        if let Some(words) = words {
            parameter["schema"]["enum"] = json!(words);
        }
        if parameter["name"] == "If-Match" {
            parameter["schema"]["pattern"] = json!("^(\"r[0-9]{1,19}\"(, \"r[0-9]{1,19}\")*|\\*)$");
        }
        if parameter["name"] == "wait" {
            parameter["schema"]["pattern"] = json!("^([0-9]{1,4}(ms|s)|0)$");
        }
    }
}

/// Which scopes admit to a call.
fn tell_scopes(operation: Operation, call: &mut Value) {
    let scopes: Vec<String> = operation.scopes().iter().map(|it| format!("`{it}`")).collect();
    if scopes.is_empty() {
        return;
    }
    let before = call["description"].as_str().unwrap_or_default();
    let which = if scopes.len() == 1 { "the scope" } else { "one of these scopes:" };
    let needs = format!("Requires an API key with {which} {}.", scopes.join(", "));
    let description = if before.is_empty() { needs } else { format!("{before}\n\n{needs}") };
    call["description"] = json!(description);
    call["x-scopes"] = json!(operation.scopes().iter().map(|it| it.as_str()).collect::<Vec<_>>());
}

/// Looks up an OpenAPI operation ID in the operation table.
///
/// # Panics
/// If no row lists it.
fn table_row(id: &str) -> (Operation, &'static RestEndpoint) {
    let row = Operation::ALL.iter().find_map(|operation| {
        let endpoint = operation.rest_endpoints().iter().find(|endpoint| endpoint.id == id)?;
        Some((*operation, endpoint))
    });
    row.unwrap_or_else(|| panic!("add the REST endpoint {id} to the operation table"))
}

fn add_idempotency_key(call: &mut Value) {
    let parameter = json!({
        "name": "Idempotency-Key", "in": "header", "required": false,
        "description": "Unique value that makes retries safe. If several requests have the same idempotency key, the \
         operation is applied only once.",
        "schema": {"type": "string", "maxLength": 128},
    });
    match call.get_mut("parameters").and_then(Value::as_array_mut) {
        Some(parameters) => parameters.push(parameter),
        None => call["parameters"] = json!([parameter]),
    }
}
