//! What holds of every parser of bytes from outside, whatever the bytes are.
//!
//! Each target is a function of bytes that panics where a promise is broken: what was parsed and is
//! written down is read as the same, a range lies within its body, two ways to the same end agree.
//! libFuzzer looks for such bytes (`tests/fuzz/libfuzzer`, `make fuzz`); what it found worth keeping lies in
//! `tests/fuzz/corpus`, a folder for each target, and is tried again by every `make test`.
//!
//! - [`proto`]: ids, sizes, spans, events, lines of the audit log
//! - [`edge`]: what viewers ask for
//! - [`proxies`]: what stands between viewers and an edge, and which pages may read
//! - [`walrus`]: what aggregators, publishers and blobs say
//! - [`ipfs`]: what gateways of IPFS say
//! - [`gossip`], [`brains`]: what members of a cluster tell each other, and what comes of it
//! - [`peers`]: what nodes ask each other, and what they vouch for
//! - [`config`]: what operators write
//! - [`s3`]: request bodies of the S3 API
//! - [`walrus_sites`]: on-chain data, host names and request paths of Walrus Sites

pub mod brains;
pub mod config;
mod cut;
pub mod edge;
pub mod gossip;
pub mod ipfs;
pub mod peers;
pub mod proto;
pub mod proxies;
pub mod s3;
pub mod walrus;
pub mod walrus_sites;

/// Tries some bytes.
///
/// # Panics
/// If a promise is broken.
pub type Target = fn(&[u8]);

/// Every target, by the name of its program and of its corpus.
pub const TARGETS: [(&str, Target); 34] = [
    ("answers", walrus::answers),
    ("api_key", config::api_key),
    ("audit", proto::audit),
    ("car", ipfs::car),
    ("cid", ipfs::cid),
    ("control_plane_config", config::control_plane_config),
    ("edge_brain", brains::edge_brain),
    ("engines", walrus::engines),
    ("events", proto::events),
    ("forwarded", proxies::forwarded),
    ("frames", gossip::frames),
    ("heads", edge::heads),
    ("ids", proto::ids),
    ("issuer_brain", brains::issuer_brain),
    ("media", edge::media),
    ("messages", gossip::messages),
    ("metadata", walrus::metadata),
    ("node_config", config::node_config),
    ("operators", walrus::operators),
    ("origins", proxies::origins),
    ("path", edge::path),
    ("peer_wire", peers::peer_wire),
    ("proxy_header", proxies::proxy_header),
    ("quilt", walrus::quilt),
    ("range", edge::range),
    ("s3_chunks", s3::chunks),
    ("s3_xml", s3::xml),
    ("site", edge::site),
    ("unixfs", ipfs::unixfs),
    ("validators", edge::validators),
    ("vouchers", peers::vouchers),
    ("walrus_site_fields", walrus_sites::fields),
    ("walrus_site_names", walrus_sites::names),
    ("walrus_site_requests", walrus_sites::requests),
];
