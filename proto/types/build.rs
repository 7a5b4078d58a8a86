//! Generates the code for the packages that edges use.

#[path = "../codegen.rs"]
mod codegen;

const PROTO_FILES: &[&str] = &[
    "wcdn/event/v1/event.proto",
    "wcdn/gossip/v1/gossip.proto",
    "wcdn/edge/v1/disk_cache.proto",
    "wcdn/edge/v1/edge.proto",
    "wcdn/edge/v1/hosting.proto",
    "wcdn/edge/v1/keep_warm.proto",
    "wcdn/edge/v1/pending.proto",
    "wcdn/edge/v1/routes.proto",
    "wcdn/edge/v1/self_test.proto",
    "wcdn/edge/v1/storage.proto",
    "wcdn/edge/v1/vault_replica.proto",
    "wcdn/edge/v1/walrus_sites.proto",
];

fn main() {
    codegen::generate("../proto", PROTO_FILES);
}
