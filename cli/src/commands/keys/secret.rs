//! `wcdn keys rotate`, and the output of a new secret, which the control plane does not store.

use std::{
    env,
    io::{self, Write as _},
    path::PathBuf,
};

use serde::Serialize;
use tonic::{
    Request,
    metadata::{Ascii, MetadataValue},
};
use wcdn_json::{keys::Key, time};
use wcdn_proto::pb::admin::v1::{
    self as admin, GetCallerRequest, RotateKeyRequest, RotateKeyResponse,
};

use super::{KEY, key_document, name_those_made_by};
use crate::{
    client::{Admin, Client},
    config::{ApiKey, profile::Profile},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    text::Moment,
};

#[derive(Debug, Serialize)]
struct SecretJson<'a> {
    key: &'a str,
    about: Key,
}

pub(super) async fn rotate(
    client: &mut Client,
    output: &Output,
    request: RotateKeyRequest,
    token: String,
) -> Result<CommandOutcome, Failure> {
    let has_no_grace = request.grace_ms == Some(0);
    let own_id = own_key_id(client).await?;
    let RotateKeyResponse { key, text, .. } = send_with_retry(client, request, token).await?;
    let key = client.present(KEY, key, "no key")?;
    let name = key.name.clone();
    let mut own_secret = None;
    // A caller whose secret is already rejected can only have retried its own rotation.
    if own_id.is_none_or(|id| id == key.id) {
        let secret = ApiKey::parse(&text, "the control plane's response".to_owned())?;
        update_logins(client.key(), &secret);
        own_secret = Some(secret);
    }
    let outcome = print(output, &text, key)?;
    if has_no_grace {
        match own_secret {
            None => name_those_made_by(client, name).await,
            Some(secret) => {
                if let Ok(mut client) = client.with_key(secret).await {
                    name_those_made_by(&mut client, name).await;
                }
            }
        }
    }
    Ok(outcome)
}

/// Prints a new secret. If standard output is closed or full, saves the secret in a private file and fails.
pub(super) fn print(
    output: &Output,
    secret: &str,
    about: admin::ApiKey,
) -> Result<CommandOutcome, Failure> {
    let grace_end = Some(about.previous_until_ms).filter(|end| *end > Moment::now().unix_ms());
    let printed = match output.is_json() {
        true => output.document(&SecretJson { key: secret, about: key_document(about) }),
        false => output.line(secret),
    };
    if let Err(error) = printed {
        let path = save_in_private_file(secret)?;
        return Err(Failure::SecretNotPrinted { path, error });
    }
    if !output.is_json() {
        if let Some(end) = grace_end.and_then(time) {
            output.remark(&format!("the previous secret stays valid until {end}"))?;
        }
        output.remark("save this API key now; it will not be shown again")?;
    }
    Ok(CommandOutcome::Done)
}

/// Sends the rotation, and once more if its response is lost. With the same token, both attempts return the same secret.
async fn send_with_retry(
    client: &mut Client,
    request: RotateKeyRequest,
    token: String,
) -> Result<RotateKeyResponse, Failure> {
    let Ok(header) = token.parse::<MetadataValue<Ascii>>() else {
        let told = "--idempotency-token must be printable ASCII".to_owned();
        return Err(Failure::Declined { told });
    };
    let rpc = async |admin: &mut Admin, mut request: Request<RotateKeyRequest>| {
        request.metadata_mut().insert("idempotency-key", header.clone());
        admin.keys.rotate_key(request).await
    };
    let response = match client.call(KEY, request.clone(), &rpc).await {
        Err(failure) if failure.may_heal() => {
            client.turn().await;
            client.call(KEY, request, &rpc).await
        }
        response => response,
    };
    response.map_err(|failure| failure.in_doubt(token))
}

/// Returns the ID of the caller's key, or `None` if a rotation has already replaced the caller's secret.
async fn own_key_id(client: &mut Client) -> Result<Option<String>, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    match client.call(KEY, GetCallerRequest {}, rpc).await {
        Ok(caller) => Ok(Some(client.present(KEY, caller.key, "no key")?.id)),
        Err(failure) if failure.is_refused_for("API_KEY_ROTATED") => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Replaces the old secret in every saved login. A failure is only reported, because the new secret must still be printed.
fn update_logins(old: &ApiKey, new: &ApiKey) {
    let profiles = Profile::logged_in_with(old, |name| env::var_os(name));
    if profiles.is_empty() {
        complain(
            "this command used the old secret; replace it in WCDN_API_KEY or in your key file",
        );
    }
    for profile in profiles {
        match profile.replace_key(new) {
            Ok(()) => complain(&format!("saved the new secret in profile {:?}", profile.name)),
            Err(error) => print_warning(&format!("{error}; run `wcdn login` with the new secret")),
        }
    }
}

/// Writes the secret to a new file with mode 0600. Standard error is not used, because it often goes to a build log.
fn save_in_private_file(secret: &str) -> io::Result<PathBuf> {
    let mut file = tempfile::Builder::new().prefix("wcdn-key-").tempfile()?;
    writeln!(file, "{secret}")?;
    file.as_file().sync_all()?;
    Ok(file.keep()?.1)
}
