//! What is stored, and what callers and edges are told: values, without tasks or connections.
//!
//! - `api_key`, `key`: the text of an API key, and what the key may do
//! - `author`: who did something
//! - `alert`: what is wrong, and who hears of it
//! - `cordon`: nodes that take no viewers
//! - `sealing`: secrets of others, which nobody reads in a copy of the store
//! - `vault`, `file`, `file_change`: what was uploaded, whose it is, and what becomes of it
//! - `blob_key`: the key of one vault's record of a blob
//! - `media_type`: what a file is said to be to whoever gets it by its name
//! - `import`: files that come over from elsewhere
//! - `change`: what may be asked of the log, and what it became there
//! - `log_state`: what the log amounts to
//! - `audit`: entries of the audit log
//! - `hook`: webhooks that purge
//! - `link`: the keys that links to files are signed under
//! - `member`: who a vault is shared with, and the keys of an encrypted one
//! - `node`: edges that have registered
//! - `turn`: whose turn it is to do what only one does
//! - `webhook`: where events go, and what became of each

pub(crate) mod alert;
pub(crate) mod api_key;
pub(crate) mod audit;
pub(crate) mod author;
pub(crate) mod blob_key;
pub(crate) mod change;
pub(crate) mod cordon;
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
pub(crate) mod turn;
pub(crate) mod vault;
pub(crate) mod webhook;
