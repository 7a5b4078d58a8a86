//! `wcdn logout`: removes the saved API key, or ends the saved session.

use std::env;

use wcdn_proto::pb::admin::v1::RevokeSessionRequest;

use super::login::{env_var, split_login_url};
use crate::{
    args::ConnectionArgs,
    client::{Admin, Client},
    config::{ConfigError, Connection, DEFAULT_PROFILE, profile::Profile},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
};

pub(super) async fn run(
    flags: &ConnectionArgs,
    output: &Output,
) -> Result<CommandOutcome, Failure> {
    let name = flags.profile.as_deref().unwrap_or(DEFAULT_PROFILE);
    let from_env = env::var("WCDN_ENDPOINT").ok().filter(|_| flags.profile.is_none());
    if flags.endpoint.is_none() && from_env.as_deref() == Some("") {
        return Err(ConfigError::EmptyVariable { name: "WCDN_ENDPOINT" }.into());
    }
    let endpoint = flags.endpoint.clone().or(from_env).map(|url| split_login_url(&url).0);
    let profile = Profile::locate(name, |name| env::var_os(name))?;
    let session = profile.has_session().then(|| saved_connection(flags, name));
    let removed = profile.remove_key(endpoint.as_deref())?;
    let was_session = session.is_some();
    if let Some(connection) = session.filter(|_| removed)
        && let Err(failure) = revoke(connection).await
    {
        print_warning(&format!("the session stays valid until it expires: {}", failure.line()));
    }
    if output.is_json() {
        output.document(&serde_json::json!({"profile": name, "removed": removed}))?;
    } else if !removed {
        output.remark(&format!("profile {name:?} has no API key that `wcdn login` saved"))?;
    } else if was_session {
        output.remark(&format!("logged out: removed the session of profile {name:?}"))?;
    } else {
        output.remark(&format!("logged out: removed the saved API key of profile {name:?}"))?;
        output.remark("the key stays valid until it is revoked with `wcdn keys delete NAME`; an operator may have to do that")?;
    }
    if env_var("WCDN_API_KEY").is_some() {
        complain("WCDN_API_KEY is set and still applies; run `unset WCDN_API_KEY`");
    }
    Ok(CommandOutcome::Done)
}

/// Returns the profile's own endpoint and token, whatever the flags and the environment say.
fn saved_connection(flags: &ConnectionArgs, profile: &str) -> Result<Connection, Failure> {
    let profile = Some(profile.to_owned());
    let flags = ConnectionArgs { profile, endpoint: None, api_key_file: None, ..flags.clone() };
    Ok(Connection::read(flags, |name| env::var_os(name))?)
}

async fn revoke(connection: Result<Connection, Failure>) -> Result<(), Failure> {
    let mut client = Client::connect(connection?).await?;
    let request = RevokeSessionRequest { session: "current".to_owned() };
    let rpc = async |admin: &mut Admin, request| admin.team.revoke_session(request).await;
    match client.call("the session", request, rpc).await {
        Err(failure) if failure.is_unauthenticated() => Ok(()),
        result => result.map(drop),
    }
}
