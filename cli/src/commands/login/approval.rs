//! A login that a person approves in the dashboard.

use std::time::Duration;

use tokio::time::sleep;
use wcdn_proto::pb::admin::v1::{GetSignInOptionsRequest, PollLoginRequest, StartLoginRequest};

use super::LOGIN_LABEL;
use crate::{
    client::{Admin, Client},
    failure::Failure,
    output::complain,
    text::Moment,
};

const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the host name of the identity provider. An older or failing control plane has none, and still accepts API keys.
pub(super) async fn find_provider(client: &mut Client) -> Option<String> {
    let rpc = async |admin: &mut Admin, request| admin.sign_in.get_sign_in_options(request).await;
    let options = client.call(LOGIN_LABEL, GetSignInOptionsRequest {}, rpc).await.ok()?;
    Some(options.provider).filter(|provider| !provider.is_empty())
}

/// Prints a code, and returns the session's token once the code is approved.
pub(super) async fn wait_for_session(client: &mut Client) -> Result<String, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.sign_in.start_login(request).await;
    let login = client.call(LOGIN_LABEL, StartLoginRequest {}, rpc).await?;
    complain(&format!("open {} and enter the code {}", login.url, login.user_code));
    let interval = Duration::from_millis(login.interval_ms.into()).max(MIN_POLL_INTERVAL);
    let request = PollLoginRequest { device_code: login.device_code };
    loop {
        sleep(interval).await;
        let rpc = async |admin: &mut Admin, request| admin.sign_in.poll_login(request).await;
        match client.call(LOGIN_LABEL, request.clone(), rpc).await {
            Ok(response) if response.token.is_empty() => {}
            Ok(response) => return Ok(response.token),
            // The login is in the database, so any control plane can finish it.
            Err(failure) if failure.may_heal() && Moment::now().unix_ms() < login.expires_at_ms => {
                client.turn().await;
            }
            Err(failure) => return Err(failure),
        }
    }
}
