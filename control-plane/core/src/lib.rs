//! The control plane's operations and background jobs, independent of REST and gRPC.
//!
//! A feature's `ops` module implements its API operations. Each takes the caller and a `wcdn.admin.v1` request, and returns a response or a
//! [`Refusal`](refusal::Refusal). Operations may use any component, but only `s3` and `services` may use an operation. Otherwise, each module uses
//! only those listed before it:
//!
//! - `sentence`: capitalization, punctuation and plurals of messages
//! - `lifecycle`: stages of graceful shutdown
//! - `limits`: rate, concurrency and connection limits
//! - `secrets`: keys and certificates in files
//! - `metrics`: Prometheus metrics
//! - `jobs`: the runner of all background work
//! - `backups`: the age and health of automatic backups
//! - `analytics`: live traffic, and compaction of stored analytics
//! - `webhooks`: webhook delivery and outbound HTTP
//! - `log`: the event log's writer, and bulk jobs
//! - `keys`: bootstrap API keys
//! - `audit`: the audit log's writer
//! - `refusal`: API errors
//! - `sign_in`: OpenID Connect providers, and the verification of their tokens
//! - `master_key`: wrapping of the keys of encrypted files
//! - `records`: handles to the store, both logs and the master key
//! - `uploads`: ingestion, hashing, scanning and the spool
//! - `price`: the prices of storage, and estimates from them
//! - `committee`: the Walrus committee and epoch, with a handle to the prices
//! - `quilt_limits`: which files fit into one quilt, and its length
//! - `renewal`: the renewal plan, its cost and the publishers' wallets
//! - `origins`: probing and ejection of origins
//! - `fleet`: edge sessions, receipts, pins, preloads and self-healing
//! - `keep_warm`: updates and status of the files that edges keep on disk
//! - `walrus_sites`: reading Walrus Sites from Sui, and keeping them current
//! - `doctor`: the checks of `wcdn doctor`
//! - `status`: the health report of `wcdn status` and the dashboard
//! - `alerts`: rule evaluation and notification
//! - `publishing`: storing uploads on Walrus, and renewing them
//! - `tusky_proxy`: filtering of proxied Tusky requests
//! - `imports`: imports from Tusky and from lists of IDs
//! - `sites`: host names, routes and manifests of sites
//! - `domains`: verification of custom domains, and their certificates
//! - `auth`: authentication, and the table of operations with their scopes
//! - `follows`: keeping vaults in step with the blobs of a Sui address
//! - `background`: jobs that save the state of edges, and prune the logs
//! - `purge`: matching of blocks with batched uploads
//! - `explain`, `files`, `members`, `signed_urls`, `tenants`, `vaults`: features that consist of operations only
//! - `ops`: helpers for operations
//! - `s3`: credentials, buckets, objects and multipart uploads
//! - `pending`: reads of pending files by edges
//! - `services`: the state that handlers share, and the function that runs each operation

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

pub mod alerts;
pub mod analytics;
pub mod audit;
pub mod auth;
pub mod background;
pub mod backups;
pub mod committee;
pub mod doctor;
pub mod domains;
pub mod explain;
pub mod files;
pub mod fleet;
pub mod follows;
pub mod imports;
pub mod jobs;
pub mod keep_warm;
pub mod keys;
pub mod lifecycle;
pub mod limits;
pub mod log;
pub mod master_key;
pub mod members;
pub mod metrics;
pub mod ops;
pub mod origins;
pub mod pending;
pub mod price;
pub mod publishing;
pub mod purge;
mod quilt_limits;
pub mod records;
pub mod refusal;
pub mod renewal;
pub mod s3;
pub mod secrets;
mod sentence;
pub mod services;
pub mod sign_in;
pub mod signed_urls;
pub mod sites;
pub mod status;
pub mod tenants;
pub mod tusky_proxy;
pub mod uploads;
pub mod vaults;
pub mod walrus_sites;
pub mod webhooks;

#[cfg(test)]
#[allow(dead_code, reason = "shared with the store crate")]
#[path = "../../store/src/fixtures.rs"]
mod fixtures;
#[cfg(test)]
#[allow(dead_code, reason = "shared with the store crate")]
#[path = "../../store/src/testing.rs"]
mod testing;
