//! `wcdn login` and `wcdn logout`: save a verified API key in a profile, and remove it.

use std::{
    env,
    io::{self, IsTerminal as _, Write as _},
    path::{self, Path, PathBuf},
};

use percent_encoding::percent_decode_str;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};
use wcdn_proto::pb::admin::v1::GetCallerRequest;

use crate::{
    args::{ConnectionArgs, LoginArgs},
    client::{Admin, Client},
    config::{ApiKey, ConfigError, Connection, DEFAULT_PROFILE, profile::Profile},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
};

const LOGIN_LABEL: &str = "the login";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct LoginJson<'a> {
    profile: &'a str,
    endpoint: &'a str,
    key_name: &'a str,
    path: &'a str,
}

pub(super) async fn run(
    flags: &ConnectionArgs,
    output: &Output,
    args: LoginArgs,
) -> Result<CommandOutcome, Failure> {
    let name = flags.profile.as_deref().unwrap_or(DEFAULT_PROFILE);
    let profile = Profile::locate(name, |name| env::var_os(name))?;
    let ca_file = flags.ca_file.clone().or_else(|| env_var("WCDN_CA_FILE").map(PathBuf::from));
    let ca_file = ca_file.map(|path| path::absolute(&path).unwrap_or(path));
    let (endpoint, link_key) = split_login_url(&args.url);
    let saved_ca_file = profile.ca_file(&endpoint)?;
    let Some(key) = read_api_key(link_key, flags.api_key_file.as_deref()).await? else {
        return Ok(CommandOutcome::Interrupted);
    };

    let (trusted_ca, timeout) = (ca_file.clone().or(saved_ca_file), flags.call_timeout.duration());
    let connection = Connection::new(&endpoint, trusted_ca, key.clone(), timeout)?;
    let mut client = Client::connect(connection).await?;
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call(LOGIN_LABEL, GetCallerRequest {}, rpc).await?;
    let key_name = &client.present(LOGIN_LABEL, caller.key, "no key")?.name;
    profile.save(&endpoint, &key, ca_file.as_deref())?;

    let path = &profile.path.to_string_lossy();
    if output.is_json() {
        output.document(&LoginJson {
            profile: &profile.name,
            endpoint: &endpoint,
            key_name,
            path,
        })?;
    } else {
        output.remark(&format!("logged in to {endpoint} with API key {key_name:?}"))?;
        output.remark(&format!("saved profile {name:?} in {path}"))?;
    }
    if name == DEFAULT_PROFILE {
        warn_if_env_overrides_login("WCDN_ENDPOINT", endpoint.as_bytes());
        warn_if_env_overrides_login("WCDN_API_KEY", key.header().as_bytes());
    }
    Ok(CommandOutcome::Done)
}

pub(super) fn log_out(flags: &ConnectionArgs, output: &Output) -> Result<CommandOutcome, Failure> {
    let name = flags.profile.as_deref().unwrap_or(DEFAULT_PROFILE);
    let from_env = env_var("WCDN_ENDPOINT").filter(|_| flags.profile.is_none());
    let endpoint = flags.endpoint.clone().or(from_env).map(|url| split_login_url(&url).0);
    let removed =
        Profile::locate(name, |name| env::var_os(name))?.remove_key(endpoint.as_deref())?;
    if output.is_json() {
        output.document(&serde_json::json!({"profile": name, "removed": removed}))?;
    } else if removed {
        output.remark(&format!("logged out: removed the saved API key of profile {name:?}"))?;
        output.remark("the key stays valid until it is revoked with `wcdn keys delete NAME`; an operator may have to do that")?;
    } else {
        output.remark(&format!("profile {name:?} has no API key that `wcdn login` saved"))?;
    }
    if env_var("WCDN_API_KEY").is_some() {
        complain("WCDN_API_KEY is set and still applies; run `unset WCDN_API_KEY`");
    }
    Ok(CommandOutcome::Done)
}

fn env_var(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

fn warn_if_env_overrides_login(name: &str, saved: &[u8]) {
    if env_var(name).is_some_and(|value| value.trim().as_bytes() != saved) {
        complain(&format!("{name} is set and overrides this login; run `unset {name}`"));
    }
}

/// Splits a URL into its addresses, without path or query, and the API key in its `#key=` fragment.
fn split_login_url(url: &str) -> (String, Option<String>) {
    let (url, fragment) = url.trim().split_once('#').unwrap_or((url.trim(), ""));
    let key = fragment.split('&').find_map(|field| field.strip_prefix("key="));
    let url = url.split_once('?').map_or(url, |(before, _)| before);
    let addresses = url.split(',').map(|address| {
        let host = address.find("://").map_or(0, |at| at + "://".len());
        let path = address.match_indices('/').map(|(at, _)| at).find(|at| *at >= host);
        path.map_or(address, |at| address.split_at(at).0)
    });
    let key = key.map(|key| percent_decode_str(key).decode_utf8_lossy().into_owned());
    (addresses.collect::<Vec<_>>().join(","), key)
}

/// Reads the key from the first source that has one. Returns `None` if the user interrupts the prompt.
///
/// Saved keys are never used: they belong to other control planes.
async fn read_api_key(
    link: Option<String>,
    file: Option<&Path>,
) -> Result<Option<ApiKey>, Failure> {
    let key = match (link, file, env_var("WCDN_API_KEY")) {
        (Some(text), ..) => ApiKey::parse(&text, "the URL".to_owned()),
        (None, Some(path), _) => ApiKey::read(path),
        (None, None, Some(text)) => ApiKey::parse(&text, "WCDN_API_KEY".to_owned()),
        (None, None, None) => {
            let line = if io::stdin().is_terminal() {
                prompt_without_echo("API key").await
            } else {
                read_line().map(Some)
            };
            let path = PathBuf::from("standard input");
            let line = line.map_err(|cause| ConfigError::Unreadable { path, cause })?;
            let Some(text) = line else { return Ok(None) };
            ApiKey::parse(&text, "standard input".to_owned())
        }
    };
    Ok(Some(key?))
}

/// Reads a line from the terminal without echo, and restores the terminal, also after Ctrl-C.
pub(super) async fn prompt_without_echo(label: &str) -> io::Result<Option<String>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let original = tcgetattr(io::stdin())?;
    let mut no_echo = original.clone();
    no_echo.local_modes.remove(LocalModes::ECHO);
    tcsetattr(io::stdin(), OptionalActions::Now, &no_echo)?;
    let line = async {
        write!(io::stderr(), "{label}: ")?;
        tokio::select! {
            line = tokio::task::spawn_blocking(read_line) => line?.map(Some),
            _ = interrupt.recv() => Ok(None),
        }
    };
    let line = line.await;
    tcsetattr(io::stdin(), OptionalActions::Now, &original)?;
    writeln!(io::stderr())?;
    line
}

fn read_line() -> io::Result<String> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    Ok(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_split_into_addresses_and_a_key() {
        for (url, addresses, key) in [
            ("localhost:4500", "localhost:4500", None),
            ("http://[::1]:4500/", "http://[::1]:4500", None),
            ("https://a:1/,https://b:2", "https://a:1,https://b:2", None),
            ("http://a:1/#key=wcdn_k", "http://a:1", Some("wcdn_k")),
            ("https://a/nodes?region=x,y#tab=1&key=50%25%2B%23", "https://a", Some("50%+#")),
            ("https://a#other", "https://a", None),
        ] {
            assert_eq!(
                split_login_url(url),
                (addresses.to_owned(), key.map(str::to_owned)),
                "{url}"
            );
        }
    }
}
