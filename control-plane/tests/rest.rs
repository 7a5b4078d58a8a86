//! The REST API as programs and browsers meet it: over real sockets.

#![allow(clippy::unwrap_used, clippy::string_slice, reason = "helpers of tests are tests")]

#[path = "rest/access.rs"]
mod access;
#[path = "rest/alerts.rs"]
mod alerts;
#[path = "rest/analytics.rs"]
mod analytics;
#[path = "rest/calls.rs"]
mod calls;
#[path = "rest/cors.rs"]
mod cors;
#[path = "rest/encryption.rs"]
mod encryption;
#[path = "rest/expired.rs"]
mod expired;
#[path = "rest/explicit_targets.rs"]
mod explicit_targets;
#[path = "rest/files.rs"]
mod files;
#[path = "rest/files_apart.rs"]
mod files_apart;
#[path = "rest/files_purge.rs"]
mod files_purge;
#[path = "rest/hooks.rs"]
mod hooks;
#[path = "rest/imports.rs"]
mod imports;
#[path = "rest/imports_tusky.rs"]
mod imports_tusky;
#[path = "rest/keep_warm.rs"]
mod keep_warm;
#[path = "rest/keys.rs"]
mod keys;
#[path = "rest/links.rs"]
mod links;
#[path = "rest/live.rs"]
mod live;
#[path = "rest/members.rs"]
mod members;
#[path = "../../dev/src/oidc.rs"]
#[allow(dead_code, unreachable_pub, reason = "the simulator is also part of a library")]
mod oidc;
#[path = "rest/pages.rs"]
mod pages;
#[path = "rest/review.rs"]
mod review;
#[path = "rest/revisions.rs"]
mod revisions;
#[path = "rest/s3_credentials.rs"]
mod s3_credentials;
#[path = "rest/s3_encryption.rs"]
mod s3_encryption;
#[path = "rest/s3_limits.rs"]
mod s3_limits;
#[path = "rest/s3_private_objects.rs"]
mod s3_private_objects;
#[path = "rest/sign_in.rs"]
mod sign_in;
#[path = "rest/sites.rs"]
mod sites;
#[path = "rest/sites_fixture.rs"]
mod sites_fixture;
#[path = "../store/src/testing/sqlite_template.rs"]
mod sqlite_template;
#[path = "rest/stage.rs"]
mod stage;
#[path = "rest/team.rs"]
mod team;
#[path = "rest/team_ci.rs"]
mod team_ci;
#[path = "rest/team_fixture.rs"]
mod team_fixture;
#[path = "rest/tenant_directory.rs"]
mod tenant_directory;
#[path = "rest/tenants.rs"]
mod tenants;
#[path = "rest/tusky.rs"]
mod tusky;
#[path = "rest/upload_limits.rs"]
mod upload_limits;
#[path = "rest/upload_urls.rs"]
mod upload_urls;
#[path = "rest/uploads.rs"]
mod uploads;
#[path = "rest/uploads_full.rs"]
mod uploads_full;
#[path = "rest/uploads_killed.rs"]
mod uploads_killed;
#[path = "rest/uploads_scanner.rs"]
mod uploads_scanner;
#[path = "rest/uploads_tus.rs"]
mod uploads_tus;
#[path = "rest/vaults.rs"]
mod vaults;
#[path = "rest/walrus_sites.rs"]
mod walrus_sites;
#[path = "rest/webhooks.rs"]
mod webhooks;
