//! What a publisher answers.
//!
//! - `token`: whom it lets store
//! - `concurrency`: how many at once
//! - `wallet`: what that costs

mod concurrency;
mod token;
mod wallet;

use std::{collections::BTreeMap, future::pending, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{DefaultBodyLimit, FromRequest, Query, Request, State},
    response::{IntoResponse, Response},
    routing::put,
};
use bytes::Bytes;
use http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};
use wcdn_walrus::{
    ObjectId,
    quilt::{self, Tags},
};

use self::{concurrency::ConcurrencyLimiter, token::UsedTokens, wallet::Wallets};
use super::{
    Daemon,
    answer::{Aip, Refusal, event, internal, json_response, malformed},
    chain::{MAX_EPOCHS_AHEAD, blob_object::BlobObject},
    faults::Faults,
    form,
    funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS},
    store::{Encoded, KeepError, Term},
};

/// What a publisher knows while it runs.
#[derive(Debug, Default)]
pub(super) struct Memory {
    wallets: Wallets,
    tokens: UsedTokens,
    /// Each route has its own.
    blobs: ConcurrencyLimiter,
    quilts: ConcurrencyLimiter,
}

const UNCONFIRMED: Aip = Aip {
    status: StatusCode::GATEWAY_TIMEOUT,
    word: "DEADLINE_EXCEEDED",
    reason: "INSUFFICIENT_CONFIRMATIONS",
    domain: "daemon.walrus.space",
    message: "the blob could not be certified: too few storage nodes confirmed it in time",
};

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new().route("/v1/blobs", put(store)).route("/v1/quilts", put(store_quilt))
}

/// The parameters of storing; any other is refused.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Parameters {
    epochs: u32,
    permanent: bool,
    deletable: bool,
    send_object_to: Option<String>,
    share: bool,
    force: bool,
    reuse_resources: bool,
    encoding_type: Option<String>,
    quilt_version: Option<String>,
}

impl Default for Parameters {
    fn default() -> Self {
        Self {
            epochs: 1,
            permanent: false,
            deletable: false,
            send_object_to: None,
            share: false,
            force: false,
            reuse_resources: false,
            encoding_type: None,
            quilt_version: None,
        }
    }
}

impl Parameters {
    fn check(&self) -> Result<(), Refusal> {
        if self.permanent && self.deletable {
            let why = "cannot be both deletable and permanent";
            return Err(malformed("INVALID_BLOB_PERSISTENCE", why).into());
        }
        if self.share && self.send_object_to.is_some() {
            let why = "cannot specify both `share` and `send_object_to`";
            return Err((StatusCode::BAD_REQUEST, why).into_response().into());
        }
        if self.encoding_type.as_deref().is_some_and(|kind| kind != "RS2") {
            return Err(malformed("MALFORMED_REQUEST", "the only encoding type is RS2").into());
        }
        Ok(())
    }

    /// Returns the address that receives the `Blob` object.
    fn object_owner(&self) -> ObjectId {
        let requested = self.send_object_to.as_deref().and_then(|address| address.parse().ok());
        requested.unwrap_or(MAIN_WALLET_ADDRESS)
    }

    /// Returns the storage period of a purchase in `epoch`.
    fn term(&self, epoch: u32) -> Term {
        Term {
            start_epoch: epoch,
            end_epoch: epoch.saturating_add(self.epochs),
            is_permanent: self.permanent,
        }
    }
}

async fn store(
    State(daemon): State<Arc<Daemon>>,
    Query(parameters): Query<Parameters>,
    mut request: Request,
) -> Result<Response, Refusal> {
    let claims = daemon.authenticate(request.headers())?;
    let _place = daemon.memory.blobs.acquire().await?;
    parameters.check()?;
    let limit = daemon.faults.lock().max_body.unwrap_or(daemon.max_body);
    DefaultBodyLimit::max(limit).apply(&mut request);
    let body = Bytes::from_request(request, &()).await.map_err(IntoResponse::into_response)?;
    claims.check_request(&parameters, body.len())?;
    let received = Instant::now();
    let blob = daemon.encode(body).await?;
    let stored = daemon.certify(blob, Tags::new(), &parameters, received).await?;
    Ok(json_response(StatusCode::OK, &stored))
}

async fn store_quilt(
    State(daemon): State<Arc<Daemon>>,
    Query(parameters): Query<Parameters>,
    request: Request,
) -> Result<Response, Refusal> {
    let claims = daemon.authenticate(request.headers())?;
    let _place = daemon.memory.quilts.acquire().await?;
    parameters.check()?;
    let limit = daemon.faults.lock().max_body.unwrap_or(daemon.max_quilt_body);
    let files = form::read(request, limit).await?;
    let received = Instant::now();
    let built = quilt::build(daemon.store.encoding(), files)
        .map_err(|error| malformed("MALFORMED_REQUEST", &error.to_string()))?;
    claims.check_request(&parameters, built.blob.len())?;
    let blob = daemon.encode(built.blob).await?;
    let files: BTreeMap<&str, Value> = built
        .index
        .patches()
        .iter()
        .map(|patch| {
            let id = patch.id(blob.id).to_string();
            let name = patch.identifier.as_str();
            (name, json!({"identifier": name, "quiltPatchId": id}))
        })
        .collect();
    let files: Vec<Value> = files.into_values().collect();
    let attributes = Tags::from([("_walrusBlobType".to_owned(), "quilt".to_owned())]);
    let stored = daemon.certify(blob, attributes, &parameters, received).await?;
    let answer = json!({"blobStoreResult": stored, "storedQuiltBlobs": files});
    Ok(json_response(StatusCode::OK, &answer))
}

fn failed(error: &KeepError) -> Response {
    tracing::warn!(
        error = error as &dyn std::error::Error,
        "the Walrus simulator cannot store a blob"
    );
    internal()
}

impl Daemon {
    /// What came, as it is to be stored.
    async fn encode(&self, bytes: Bytes) -> Result<Encoded, Refusal> {
        let bytes = if self.faults.lock().other_blob { other(&bytes) } else { bytes };
        Ok(self.store.encode(bytes).await.map_err(|error| failed(&error))?)
    }

    /// Stores a blob, unless it is there for long enough; the JSON of that.
    ///
    /// It is paid for first, and then given to the storage nodes: whoever hangs up between has paid for nothing.
    async fn certify(
        &self,
        blob: Encoded,
        attributes: Tags,
        parameters: &Parameters,
        received: Instant,
    ) -> Result<Value, Refusal> {
        let faults = self.faults.lock().clone();
        if faults.error_in_success {
            let error = "could not read the events of the chain";
            return Ok(json!({"error": {
                "blobId": null, "failurePhase": "certify", "errorMsg": error,
            }}));
        }
        // The contract refuses it, and so the transaction fails.
        if !(1..=MAX_EPOCHS_AHEAD).contains(&parameters.epochs) {
            return Err(internal().into());
        }
        let id = blob.id;
        let length = blob.bytes.len();
        let term = parameters.term(self.chain.epoch());
        let until = self.store.lifetimes.get(&id).permanent_until;
        // A deletable blob is bought on every request.
        let may_reuse = parameters.permanent && !parameters.force;
        if let Some(until) = until.filter(|until| *until >= term.end_epoch && may_reuse) {
            let id = id.to_string();
            return Ok(json!({
                "alreadyCertified": {"blobId": id, "event": event(), "endEpoch": until},
            }));
        }
        let purchase = self.buy_storage(&id, length, parameters, term.end_epoch)?;
        self.store.lifetimes.register(id, term);
        let delay = self.latency.lock().publisher;
        if !delay.is_zero() {
            // The simulator's own encoding is part of the delay.
            self.store.precompute_symbols(&id, &blob.bytes).await;
            sleep_until(received + delay).await;
        }
        let time_to_store = faults.time_to_store(length);
        if !time_to_store.is_zero() {
            sleep(time_to_store).await;
        }
        if faults.unconfirmed {
            return Err(UNCONFIRMED.into());
        }
        if faults.fail_after_payment {
            return Err(internal().into());
        }
        let storing = self.store.put(blob, term).await;
        let owner = parameters.object_owner();
        let object_id = self.object_id(storing.map_err(|error| failed(&error))?, owner);
        let object = BlobObject::new(object_id, owner, id, length as u64, purchase.encoded, term);
        if !attributes.is_empty() {
            self.store.objects.set_attributes(object_id, attributes);
        }
        self.store.write_object(WALLET_ADDRESS, object);
        self.memory.wallets.consume_registration(&id, &purchase);
        if faults.silent {
            pending::<()>().await;
        }
        let mut created = json!({
            "blobObject": object_json(&object),
            "resourceOperation": purchase.operation,
            "cost": purchase.cost,
        });
        if parameters.share {
            created["sharedBlobObject"] = Value::from(object.id.to_string());
        }
        Ok(json!({"newlyCreated": created}))
    }

    /// Returns the ID of a new object. The main wallet keeps one object per blob, under an ID that is `derived` from the blob's.
    fn object_id(&self, derived: ObjectId, owner: ObjectId) -> ObjectId {
        let is_free = self.store.objects.get(&derived).is_none_or(|old| old.owner == owner);
        if owner == MAIN_WALLET_ADDRESS && is_free {
            derived
        } else {
            ObjectId::from_bytes(rand::random())
        }
    }
}

fn object_json(object: &BlobObject) -> Value {
    let term = object.term;
    json!({
        "id": object.id.to_string(),
        "registeredEpoch": term.start_epoch,
        "blobId": object.blob.to_string(),
        "size": object.size,
        "encodingType": "RS2",
        "certifiedEpoch": term.start_epoch,
        "storage": {
            "id": object.storage.to_string(),
            "startEpoch": term.start_epoch,
            "endEpoch": term.end_epoch,
            "storageSize": object.storage_size,
        },
        "deletable": !term.is_permanent,
    })
}

/// Almost the same bytes.
fn other(bytes: &Bytes) -> Bytes {
    let mut other = bytes.to_vec();
    match other.first_mut() {
        Some(first) => *first ^= 1,
        None => other.push(0),
    }
    other.into()
}

impl Faults {
    fn time_to_store(&self, bytes: usize) -> Duration {
        let least = Duration::from_millis(self.store_ms);
        if self.store_mib_s == 0.0 {
            return least;
        }
        least + Duration::from_secs_f64(bytes as f64 / f64::from(1 << 20) / self.store_mib_s)
    }
}
