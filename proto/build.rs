//! Generates the `wcdn.admin.v1` code, and the descriptors of all packages.

mod codegen;

const FILES: &[&str] = &[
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
    "wcdn/admin/v1/admin.proto",
    "wcdn/admin/v1/doctor.proto",
    "wcdn/admin/v1/explain.proto",
    "wcdn/admin/v1/keys.proto",
    "wcdn/admin/v1/audit.proto",
    "wcdn/admin/v1/hooks.proto",
    "wcdn/admin/v1/review.proto",
    "wcdn/admin/v1/files.proto",
    "wcdn/admin/v1/members.proto",
    "wcdn/admin/v1/imports.proto",
    "wcdn/admin/v1/follows.proto",
    "wcdn/admin/v1/links.proto",
    "wcdn/admin/v1/analytics.proto",
    "wcdn/admin/v1/webhooks.proto",
    "wcdn/admin/v1/alerts.proto",
    "wcdn/admin/v1/sites.proto",
    "wcdn/admin/v1/domains.proto",
    "wcdn/admin/v1/walrus_sites.proto",
    "wcdn/admin/v1/tenants.proto",
    "wcdn/admin/v1/regions.proto",
    "wcdn/admin/v1/keep_warm.proto",
    "wcdn/admin/v1/upload_urls.proto",
    "wcdn/admin/v1/sign_in.proto",
    "wcdn/admin/v1/team.proto",
];

fn main() {
    codegen::generate("proto", FILES);
}
