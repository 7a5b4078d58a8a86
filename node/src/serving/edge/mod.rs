//! The path of a viewer's request.
//!
//! The `wcdn-transport` crate passes each request through `server` to `pipeline`, which runs these stages:
//!
//! | Stage | Result | Add here |
//! |---|---|---|
//! | `resolve` | A `resource`, a generated response or an error | A kind of URL |
//! | `authorize` | Proof that the client may have the resource | An access rule |
//! | `read` | Content whose byte ranges can be read | A byte source |
//! | `respond` | The status, headers and body | A condition or an encoding |
//!
//! Imports go one way: `pipeline` → `resolve` and `respond` → `read` → `resource` → `authorize` → shared types and parsers.

mod acme_challenge;
mod admission;
mod api_key;
mod authorize;
pub mod body;
mod cache_key;
mod conditions;
mod connection;
mod context;
mod cordon;
mod cors;
mod download;
mod dry_run;
pub mod error;
mod hash_checker;
mod header_lines;
mod health;
mod html;
mod images;
pub mod metrics;
mod named_headers;
mod named_path;
mod old_names;
mod outgoing;
pub mod path;
mod pipeline;
pub mod range;
mod read;
mod reply;
mod request;
mod request_id;
mod resolve;
mod resource;
mod respond;
pub mod response;
mod response_headers;
mod selection;
mod server;
mod site_rules;
mod trace;

pub(crate) use wcdn_transport::Transport;

pub use self::context::{Edge, Viewers};
#[doc(hidden)]
pub use self::old_names::*;
pub(crate) use self::{
    cordon::Cordon, cors::Cors, dry_run::dry_run, hash_checker::HashChecker, images::Images,
    read::rule_file::fetch_rule_file, response_headers::ResponseHeaders, server::accept,
    site_rules::SiteRulesCache,
};
