//! What the description of the API says beyond its handlers: who may call, what can go wrong with every
//! call, and how each is made in some languages.

use serde_json::{Map, Value, json};
use utoipa::{
    PartialSchema as _, ToSchema as _,
    openapi::{ContactBuilder, InfoBuilder, OpenApi, OpenApiBuilder, ServerBuilder},
};

use super::{HOME, error::ProblemDocument, examples};
use crate::auth::Operation;

/// Calls whose name is another one than that of the operation that they are.
pub(super) const OPERATIONS: [(&str, Operation); 16] = [
    ("purgeOne", Operation::Purge),
    ("getPurge", Operation::GetReceipt),
    ("getDailyReport", Operation::GetTraffic),
    ("getBlob", Operation::Explain),
    ("getPreload", Operation::WatchPreload),
    ("getPin", Operation::ListPins),
    ("listEvents", Operation::TailEvents),
    ("liveEvents", Operation::TailEvents),
    ("socketEvents", Operation::TailEvents),
    ("uploadFiles", Operation::UploadFile),
    ("deleteFile", Operation::DeleteFiles),
    ("trashFile", Operation::TrashFiles),
    ("restoreFile", Operation::RestoreFiles),
    ("retryFile", Operation::RetryUploads),
    ("uncordonNode", Operation::CordonNode),
    ("signIn", Operation::GetCaller),
];

/// Calls that need no key.
pub(super) const FOR_EVERYBODY: [&str; 1] = ["health"];

/// What a status means, where nothing else is said.
const MEANINGS: [(&str, &str); 18] = [
    ("304", "it is what If-None-Match names"),
    ("400", "the request makes no sense; each wrong field is named"),
    ("401", "there is no key, or it is not good"),
    ("403", "the key may not do this"),
    ("404", "there is nothing of this name"),
    ("409", "it cannot be done as things are"),
    ("410", "it is no longer kept: the log begins later, or the time of the upload is over"),
    ("412", "it is another revision by now"),
    ("413", "the body is too large"),
    ("415", "the body is of another kind, or packed"),
    ("422", "the virus scanner found malware, or could not scan the file"),
    ("423", "another request writes to the upload"),
    ("426", "no WebSocket is asked for"),
    ("428", "If-Match is missing"),
    ("429", "more than the minute's requests; see Retry-After"),
    ("503", "it cannot be done now; see Retry-After"),
    ("504", "it took too long"),
    ("507", "there is no room for more uploads"),
];

/// What every call may be answered, and what every call with a key.
const ALL: [&str; 3] = ["400", "503", "504"];
const KEYED: [&str; 3] = ["401", "403", "429"];

/// What else, by the name of the call. Whatever has a body has 413 and 415, too.
const MORE: [(&str, &[&str]); 81] = [
    ("purge", &["404", "409"]),
    ("purgeOne", &["409"]),
    ("getPurge", &["404"]),
    ("getTraffic", &["404"]),
    ("listTop", &["404"]),
    ("getReceipt", &["404"]),
    ("preload", &["409"]),
    ("getPreload", &["404"]),
    ("pin", &["409"]),
    ("getPin", &["404"]),
    ("unpin", &["409"]),
    ("block", &["409"]),
    ("unblock", &["409"]),
    ("importBlocks", &["409"]),
    ("getOrigins", &["304"]),
    ("setOrigins", &["412", "428"]),
    ("refreshOrigins", &["409", "412"]),
    ("createKey", &["409"]),
    ("getKey", &["304", "404"]),
    ("updateKey", &["404", "409", "412", "428"]),
    ("revokeKey", &["404", "409", "412"]),
    ("rotateKey", &["404", "409", "412"]),
    ("createHook", &["409"]),
    ("deleteHook", &["404"]),
    ("createWebhook", &["404", "409"]),
    ("getWebhook", &["404"]),
    ("updateWebhook", &["404", "409"]),
    ("deleteWebhook", &["404"]),
    ("rotateWebhookSecret", &["404"]),
    ("testWebhook", &["404"]),
    ("listDeliveries", &["404"]),
    ("resendDelivery", &["404"]),
    ("sendEvent", &["404"]),
    ("listEvents", &["410"]),
    ("liveEvents", &["410"]),
    ("socketEvents", &["410", "426"]),
    ("createVault", &["409"]),
    ("getVault", &["404"]),
    ("updateVault", &["404", "409", "412", "428"]),
    ("deleteVault", &["404", "409", "412"]),
    ("emptyVault", &["404"]),
    ("releaseReservedName", &["404"]),
    ("listMembers", &["404"]),
    ("setMember", &["404", "409"]),
    ("removeMember", &["404"]),
    ("listInvitations", &["404"]),
    ("createInvitation", &["404", "409"]),
    ("deleteInvitation", &["404"]),
    ("acceptInvitation", &["404", "409"]),
    ("listVaultSecrets", &["404"]),
    ("addVaultSecret", &["404", "409"]),
    ("sealVaultSecrets", &["404", "409"]),
    ("createLink", &["404"]),
    ("getLinkSecret", &["404"]),
    ("rotateLinkKey", &["404"]),
    ("uploadFiles", &["404", "409", "422", "507"]),
    ("getUpload", &["404", "410", "422", "423"]),
    ("listFiles", &["404"]),
    ("getFile", &["404"]),
    ("updateFile", &["404", "409", "412", "428"]),
    ("deleteFile", &["404", "412"]),
    ("listVersions", &["404"]),
    ("useVersion", &["404"]),
    ("trashFile", &["404"]),
    ("restoreFile", &["404", "409"]),
    ("retryFile", &["404", "409"]),
    ("retryUploads", &["404"]),
    ("getImport", &["404"]),
    ("stopImport", &["404"]),
    ("listImportFiles", &["404"]),
    ("importFiles", &["404"]),
    ("setRule", &["409"]),
    ("setChannel", &["409"]),
    ("deleteRule", &["404"]),
    ("deleteChannel", &["404"]),
    ("testChannel", &["404"]),
    ("createSilence", &["404", "409"]),
    ("deleteSilence", &["404"]),
    ("cordonNode", &["404"]),
    ("uncordonNode", &["404"]),
    ("forgetNode", &["404", "409"]),
];

/// What is said of the whole.
pub(super) fn about() -> OpenApi {
    let info = InfoBuilder::new()
        .title("WCDN control plane")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(
            "What must be true on every edge: what is removed, withheld and kept ready; where blobs come \
             from; which files there are; who may say so.\n\nEvery call but `/health` needs an API key, as \
             `X-API-Key` or as `Authorization: Bearer …`. Times are RFC 3339, positions of the log `epoch:seq`. \
             Lists come in pages: send `next` as `cursor`. A change under an `Idempotency-Key` is made once, \
             however often it is sent. Errors are `application/problem+json`; `/docs/errors` explains every \
             code.",
        ))
        .contact(Some(ContactBuilder::new().name(Some("WCDN")).build()))
        .build();
    let server = ServerBuilder::new().url(HOME).build();
    OpenApiBuilder::new().info(info).servers(Some([server])).build()
}

/// The description, with what is true of every call.
pub(super) fn finished(described: &OpenApi) -> String {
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
    let is_open = FOR_EVERYBODY.contains(&id.as_str());
    let has_body = call["requestBody"].is_object();
    let responses = call["responses"].as_object_mut().expect("a call has responses");
    for (_, response) in responses.iter_mut() {
        describe(response);
    }
    let problem = json!({
        "application/problem+json": {"schema": {"$ref": "#/components/schemas/ProblemDocument"}}
    });
    let responses = call["responses"].as_object_mut().expect("a call has responses");
    for status in statuses(&id, is_open, has_body) {
        let meaning = MEANINGS.iter().find(|(it, _)| *it == status);
        let (_, description) = meaning.expect("every status has a meaning");
        let response = match status {
            "304" => json!({"description": description}),
            _ => json!({"description": description, "content": problem}),
        };
        responses.entry(status).or_insert(response);
    }
    // What the handler says of itself comes first, and these in their order.
    responses.sort_keys();
    tell_patterns(call);
    tell_scopes(&id, call);
    if is_changing(method, &id) {
        add_idempotency_key(call);
    }
    examples::fill_in(call, schemas);
    call["x-codeSamples"] = examples::of(path, method, call, schemas);
}

/// What a call may be answered when it is not done.
fn statuses(id: &str, is_open: bool, has_body: bool) -> Vec<&'static str> {
    let of_bodies: &[&str] = if has_body { &["413", "415"] } else { &[] };
    let of_keys: &[&str] = if is_open { &[] } else { &KEYED };
    let more = MORE.iter().find(|(name, _)| *name == id).map_or(&[][..], |(_, more)| more);
    [&ALL, of_keys, of_bodies, more].concat()
}

/// A response needs words.
fn describe(response: &mut Value) {
    if response["description"].as_str().is_none_or(str::is_empty) {
        response["description"] = json!("as it should be");
    }
}

/// What ids look like: of a blob, 43 digits of base64url in canonical form; of a file of a quilt, 50.
const CONTENT: &str = "^[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048](B[A-Za-z0-9_-]{5}[AQgw])?$";

/// Parameters that have one of a few words. The audit filters are not among them: an unknown value matches no entry.
const WORDS: [(&str, &[&str]); 4] = [
    ("format", &["jsonl", "csv"]),
    ("kind", &["aggregator", "publisher"]),
    ("progress", &["waiting", "delivered", "failed"]),
    ("state", &["requested", "filling", "held", "degraded", "over_budget"]),
];

/// The same of one call, where others have other words.
const WORDS_OF: [(&str, &str, &[&str]); 7] = [
    // As a form sends it that asks for all.
    ("listPins", "state", &["", "requested", "filling", "held", "degraded", "over_budget"]),
    ("getTraffic", "format", &["json", "csv"]),
    ("getTraffic", "step", &["1m", "1h", "1d"]),
    ("getUsage", "format", &["json", "csv"]),
    ("listTop", "by", &["requests", "bytes"]),
    ("listTop", "format", &["json", "csv"]),
    (
        "listTop",
        "kind",
        &["content", "name", "vault", "key", "region", "node", "referrer", "country", "status"],
    ),
];

/// Parameters whose form can be told.
fn tell_patterns(call: &mut Value) {
    let id = call["operationId"].clone();
    let parameters = call.get_mut("parameters").and_then(Value::as_array_mut);
    for parameter in parameters.into_iter().flatten() {
        let is_content =
            parameter["description"].as_str().is_some_and(|text| text.starts_with("a blob id"));
        if is_content {
            parameter["schema"]["pattern"] = json!(CONTENT);
        }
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
fn tell_scopes(id: &str, call: &mut Value) {
    let Some(operation) = operation(id) else { return };
    let scopes: Vec<String> = operation.scopes().iter().map(|it| format!("`{it}`")).collect();
    if scopes.is_empty() {
        return;
    }
    let before = call["description"].as_str().unwrap_or_default();
    let needs = format!("Needs the scope {}.", scopes.join(" or "));
    let description = if before.is_empty() { needs } else { format!("{before}\n\n{needs}") };
    call["description"] = json!(description);
    call["x-scopes"] = json!(operation.scopes().iter().map(|it| it.as_str()).collect::<Vec<_>>());
}

/// The operation that a call is.
pub(super) fn operation(id: &str) -> Option<Operation> {
    if let Some((_, operation)) = OPERATIONS.iter().find(|(name, _)| *name == id) {
        return Some(*operation);
    }
    let mut letters = id.chars();
    let first = letters.next()?.to_ascii_uppercase();
    Operation::of_method(&format!("{first}{}", letters.as_str()))
}

/// Whether a call becomes a change that is made once under one token.
fn is_changing(method: &str, id: &str) -> bool {
    let changes = ["purge", "purgeOne", "pin", "unpin", "block", "unblock"];
    method != "get" && changes.contains(&id)
}

fn add_idempotency_key(call: &mut Value) {
    let parameter = json!({
        "name": "Idempotency-Key", "in": "header", "required": false,
        "description": "the same request under the same key is one change",
        "schema": {"type": "string", "maxLength": 128},
    });
    match call.get_mut("parameters").and_then(Value::as_array_mut) {
        Some(parameters) => parameters.push(parameter),
        None => call["parameters"] = json!([parameter]),
    }
}

/// An object's field, for whoever reads the description.
pub(super) fn field<'a>(object: &'a Value, path: &[&str]) -> Option<&'a Map<String, Value>> {
    path.iter().try_fold(object, |value, name| value.get(*name))?.as_object()
}
