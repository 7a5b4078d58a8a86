//! The ID by which edges distinguish a restored event log from an unrelated one.

/// The gRPC metadata key with the lineage that an edge expects of a control plane.
pub const LINEAGE_METADATA_KEY: &str = "wcdn-lineage";

/// Derives the lineage from the pepper that edges receive, which only copies of one database share.
///
/// Edges of earlier versions save that pepper too, so their state has a lineage after an upgrade.
pub fn log_lineage(edge_pepper: &[u8; 32]) -> String {
    let hash = blake3::derive_key("wcdn 2026 event log lineage", edge_pepper);
    blake3::Hash::from_bytes(hash).to_hex().to_string()
}
