//! Plain data types that are stored, or sent to callers and edges. No tasks or connections.
//!
//! - `api_key`, `key`: API key tokens and permissions
//! - `author`: the actor behind an operation
//! - `alert`: alert state changes and notifications
//! - `cordon`: nodes that receive no traffic
//! - `sealing`: encryption at rest of third-party secrets
//! - `vault`, `file`, `file_change`: vaults, files, and changes to files
//! - `blob_key`: the key of one vault's record of a blob
//! - `media_type`: the media type that a named URL serves
//! - `import`: imports from external accounts
//! - `change`: requests to the event log, and committed changes
//! - `log_state`: the state derived from the event log
//! - `audit`: entries of the audit log
//! - `hook`: inbound webhooks that purge
//! - `link`: signing keys for signed URLs
//! - `member`: vault members, and the keys of encrypted vaults
//! - `node`: registered edges
//! - `fence`: fencing tokens for singleton jobs
//! - `webhook`: outbound webhooks, events and deliveries

pub(crate) mod alert;
pub(crate) mod api_key;
pub(crate) mod audit;
pub(crate) mod author;
pub(crate) mod blob_key;
pub(crate) mod change;
pub(crate) mod cordon;
pub(crate) mod fence;
pub(crate) mod file;
pub(crate) mod file_change;
pub(crate) mod hook;
pub(crate) mod import;
pub(crate) mod key;
pub(crate) mod link;
pub(crate) mod log_state;
pub(crate) mod media_type;
pub(crate) mod member;
pub(crate) mod node;
pub(crate) mod sealing;
pub(crate) mod vault;
pub(crate) mod webhook;
