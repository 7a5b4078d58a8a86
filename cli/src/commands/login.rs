//! `wcdn login`: saves a verified API key or session in a profile.

mod approval;
mod job;

use std::{
    env,
    io::{self, IsTerminal as _, Write as _},
    path::{self, Path, PathBuf},
};

use percent_encoding::percent_decode_str;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};
use wcdn_json::sign_in::Session;
use wcdn_proto::pb::admin::v1::{self as admin, GetCallerRequest};

use crate::{
    args::{ConnectionArgs, LoginArgs},
    client::{Admin, Client},
    config::{ApiKey, ConfigError, Connection, DEFAULT_PROFILE, profile::Profile},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    text::plain,
};

const LOGIN_LABEL: &str = "the login";
const SESSION_PLACE: &str = "the control plane's response";
const STDIN_PLACE: &str = "standard input";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct LoginJson<'a> {
    profile: &'a str,
    endpoint: &'a str,
    key_name: &'a str,
    path: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    session: Option<Session>,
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
    let (endpoint, _) = split_login_url(&args.url);
    let trusted_ca = ca_file.clone().or(profile.ca_file(&endpoint)?);
    let timeout = flags.call_timeout.duration();
    let anonymous = Connection::new(&endpoint, trusted_ca, ApiKey::anonymous(), timeout)?;
    let trust_rule = args.trust_rule.clone();
    let Some(key) = obtain_key(args, flags.api_key_file.as_deref(), &anonymous).await? else {
        return Ok(CommandOutcome::Interrupted);
    };

    let mut client = Client::connect(Connection { key: key.clone(), ..anonymous }).await?;
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call(LOGIN_LABEL, GetCallerRequest {}, rpc).await?;
    let key_name = &client.present(LOGIN_LABEL, caller.key, "no key")?.name;
    profile.save(&endpoint, &key, ca_file.as_deref(), trust_rule.as_deref())?;

    let path = &profile.path.to_string_lossy();
    if output.is_json() {
        output.document(&LoginJson {
            profile: &profile.name,
            endpoint: &endpoint,
            key_name,
            path,
            session: caller.session.map(Session::from),
        })?;
    } else {
        let identity = describe_identity(output, key_name, caller.session.as_ref());
        output.remark(&format!("logged in to {endpoint} with {identity}"))?;
        output.remark(&format!("saved profile {name:?} in {path}"))?;
    }
    if name == DEFAULT_PROFILE {
        warn_if_env_overrides_login("WCDN_ENDPOINT", endpoint.as_bytes());
        warn_if_env_overrides_login("WCDN_API_KEY", key.header().as_bytes());
    }
    Ok(CommandOutcome::Done)
}

/// Describes the API key or session with which requests are sent.
pub(super) fn describe_identity(
    output: &Output,
    key_name: &str,
    session: Option<&admin::Session>,
) -> String {
    match session {
        Some(session) => {
            format!("a session of {key_name:?}, valid until {}", output.time(session.expires_at_ms))
        }
        None => format!("API key {key_name:?}"),
    }
}

pub(super) fn env_var(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

fn warn_if_env_overrides_login(name: &str, saved: &[u8]) {
    if env_var(name).is_some_and(|value| value.trim().as_bytes() != saved) {
        complain(&format!("{name} is set and overrides this login; run `unset {name}`"));
    }
}

/// Splits a URL into its addresses, without path or query, and the API key in its `#key=` fragment.
pub(super) fn split_login_url(url: &str) -> (String, Option<String>) {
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

/// Returns an API key or a session's token from the first source that has one, or `None` if the user interrupts the prompt.
///
/// Saved keys are never used: they belong to other control planes.
async fn obtain_key(
    args: LoginArgs,
    key_file: Option<&Path>,
    anonymous: &Connection,
) -> Result<Option<ApiKey>, Failure> {
    let (endpoint, link_key) = split_login_url(&args.url);
    let connect = async || Client::connect(anonymous.clone()).await;
    let (text, place) = if let Some(rule) = args.trust_rule {
        let token = job::read_token(args.token_file.as_deref(), &endpoint).await?;
        (job::exchange(&mut connect().await?, rule, &token).await?, SESSION_PLACE)
    } else if args.sso {
        (approval::wait_for_session(&mut connect().await?).await?, SESSION_PLACE)
    } else if let Some(text) = link_key {
        (text, "the URL")
    } else if let Some(path) = key_file {
        return Ok(Some(ApiKey::read(path)?));
    } else if let Some(text) = env_var("WCDN_API_KEY") {
        (text, "WCDN_API_KEY")
    } else if io::stdin().is_terminal() {
        let Some(text) = prompt_for_key(&mut connect().await?).await? else { return Ok(None) };
        (text, STDIN_PLACE)
    } else {
        (read_line().map_err(unreadable_stdin)?, STDIN_PLACE)
    };
    Ok(Some(ApiKey::parse(&text, place.to_owned())?))
}

/// Prompts for an API key, and offers to sign in instead if the control plane has an identity provider.
async fn prompt_for_key(client: &mut Client) -> Result<Option<String>, Failure> {
    let provider = approval::find_provider(client).await;
    let label = match &provider {
        Some(host) => format!("Press Enter to sign in with {}, or paste an API key", plain(host)),
        None => "API key".to_owned(),
    };
    match prompt_without_echo(&label).await.map_err(unreadable_stdin)? {
        Some(line) if provider.is_some() && line.trim().is_empty() => {
            // The prompt has replaced the default handler of Ctrl-C.
            tokio::select! {
                token = approval::wait_for_session(client) => token.map(Some),
                _ = tokio::signal::ctrl_c() => Ok(None),
            }
        }
        line => Ok(line),
    }
}

fn unreadable_stdin(cause: io::Error) -> ConfigError {
    ConfigError::Unreadable { path: PathBuf::from(STDIN_PLACE), cause }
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
