//! What viewers meet: connections, what a request must pass, and the response it gets.
//!
//! `accept → protocol_detection → connection → admission → serve → (range, conditions) → response`. The pure parts
//! ([`path`], [`range`], `conditions`) know no socket, clock or lock.

mod accept;
mod acme_challenge;
mod admission;
mod api_key;
mod blocked;
pub mod body;
mod cache_key;
mod conditions;
mod connection;
mod context;
mod cordon;
mod cors;
mod download;
mod encoding;
pub mod error;
mod hash_checker;
mod header_lines;
mod html;
pub mod http1;
mod http2;
mod ipfs;
mod lookup;
pub mod metrics;
mod multipart;
mod named;
mod named_headers;
mod named_path;
mod old_names;
mod outgoing;
mod own_content;
pub mod path;
mod protocol;
mod protocol_detection;
pub mod range;
mod read;
mod repacked;
mod request;
mod request_id;
mod respond;
pub mod response;
mod response_headers;
mod selection;
mod serve;
mod signals;
mod site_rules;
mod socket;
mod timeouts;
mod tls_writer;
mod trace;

pub use self::context::{Edge, Viewers};
#[doc(hidden)]
pub use self::old_names::*;
pub(crate) use self::{
    accept::accept, connection::Transport, cordon::Cordon, cors::Cors, hash_checker::HashChecker,
    named::fetch_rule_file, own_content::OwnContent, response_headers::ResponseHeaders,
    serve::dry_run::dry_run, site_rules::SiteRulesCache,
};
