//! Reading the S3 credentials of an API key.

use std::{net::SocketAddr, sync::Arc};

use http::uri::Authority;
use serde_json::json;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    audit::model::{AuditAction, AuditCategory, AuditDraft},
    keys::{
        api_key::ApiKeyHash,
        model::{Key, Presented},
    },
    now_ms,
};

use super::api::S3Api;
use crate::{
    auth::{AccessControl, Caller, Operation},
    keys::ops::{check_has_secret, excess_permission},
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
};

const AUDIT_ACTION: AuditAction = Operation::GetS3Credentials.audit_action();

/// Signatures may name any region. This one makes boto3 presign URLs with Signature Version 4.
const REGION: &str = "auto";

/// Longest DNS name.
const MAX_HOST_LEN: usize = 253;

/// Returns the credentials of the caller's own key, or of a key that the caller may rotate.
///
/// # Errors
/// [`Refusal::S3Disabled`]; [`Refusal::NoReadableKey`], both for a missing key and for one that the caller may not read;
/// [`Refusal::KeyEnded`] or [`Refusal::TargetKeyExpired`].
pub async fn get(
    s3: &S3Api,
    access: &AccessControl,
    caller: &Caller,
    request: admin::GetS3CredentialsRequest,
) -> Result<admin::GetS3CredentialsResponse, Refusal> {
    let (credentials, listener) =
        s3.credentials.as_ref().zip(s3.address).ok_or(Refusal::S3Disabled)?;
    let endpoint = match &s3.config.public_url {
        Some(url) => url.to_string(),
        None => default_endpoint(&request.host, listener, s3.uses_tls)?,
    };
    let records = &s3.records;
    let (key, hash) = find_readable_key(records, access, caller, &request.key)
        .await
        .and_then(|found| check_has_secret(&found.0).map(|()| found))
        .inspect_err(|refusal| note_refused(records, AUDIT_ACTION, caller.author(), refusal))?;
    let draft = AuditDraft::new_successful(AuditCategory::Operation, AUDIT_ACTION, caller.author());
    let detail = json!({"name": key.name});
    records.audit.note(AuditDraft { target: key.id.to_string(), detail, ..draft });
    // The secret is returned only once the read is on record.
    records.audit.write(false).await?;
    Ok(admin::GetS3CredentialsResponse {
        access_key_id: key.id.to_string(),
        secret_access_key: credentials.secret(&hash),
        endpoint,
        region: REGION.to_owned(),
    })
}

/// Returns the key, and the hash from which to derive its secret access key.
async fn find_readable_key(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    id_or_name: &str,
) -> Result<(Arc<Key>, ApiKeyHash), Refusal> {
    let not_found = || Refusal::NoReadableKey { key: id_or_name.chars().take(100).collect() };
    if id_or_name == caller.key.id.as_str() || id_or_name == caller.key.name {
        // This is the hash of the presented secret, so a rotated-out secret never yields its successor's credentials.
        return Ok((Arc::clone(&caller.key), caller.grant.ok_or_else(not_found)?.hash));
    }
    // Stored text never contains NUL.
    if caller.may(Operation::RotateKey).is_err() || id_or_name.contains('\0') {
        return Err(not_found());
    }
    let (store, now) = (&records.store, now_ms());
    let id = store.in_time(store.key(id_or_name)).await?.ok_or_else(not_found)?.id;
    // This reads the key after its hash, so the permissions that are checked are never older than the secret.
    let current = store.in_time(store.key_secrets(&id)).await?.into_iter().next();
    let Presented { key, hash, .. } = current.ok_or_else(not_found)?;
    if excess_permission(access, caller, &key.settings.clone().rotated(now)).is_some() {
        return Err(not_found());
    }
    if key.revoked_at_ms > 0 {
        return Err(Refusal::KeyEnded { key: key.name.clone() });
    }
    if key.has_ended(now) {
        return Err(Refusal::TargetKeyExpired { key: key.name.clone() });
    }
    Ok((key, hash))
}

/// Combines the host at which the client reaches the control plane with the scheme and port of the S3 listener.
fn default_endpoint(host: &str, listener: SocketAddr, uses_tls: bool) -> Result<String, Refusal> {
    let (scheme, port) = (if uses_tls { "https" } else { "http" }, listener.port());
    if host.is_empty() {
        return Ok(match listener.ip().is_unspecified() {
            true => format!("{scheme}://localhost:{port}"),
            false => format!("{scheme}://{listener}"),
        });
    }
    // Users paste the endpoint into configuration files and shells.
    let is_plain =
        host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte));
    let authority = host.parse::<Authority>().ok().filter(|_| is_plain);
    match authority.as_ref().map(Authority::host) {
        Some(name) if (1..=MAX_HOST_LEN).contains(&name.len()) => {
            Ok(format!("{scheme}://{name}:{port}"))
        }
        _ => {
            let quoted: String = host.chars().take(100).collect();
            Err(Refusal::invalid(
                "host",
                format!("is {quoted:?}; use a host name or an IP address"),
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_endpoint_uses_the_clients_host_and_the_listeners_port() {
        for (host, listener, uses_tls, expected) in [
            ("cp.example.com:4500", "0.0.0.0:4550", true, Some("https://cp.example.com:4550")),
            ("[::1]:4500", "[::]:4550", false, Some("http://[::1]:4550")),
            ("", "10.0.0.7:4550", false, Some("http://10.0.0.7:4550")),
            ("", "[::]:4550", false, Some("http://localhost:4550")),
            ("user@host", "[::]:4550", false, None),
            ("$(host)", "[::]:4550", false, None),
            (":4500", "[::]:4550", false, None),
        ] {
            let endpoint = default_endpoint(host, listener.parse().unwrap(), uses_tls).ok();
            assert_eq!(endpoint.as_deref(), expected, "{host}");
        }
    }
}
