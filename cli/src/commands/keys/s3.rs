//! `wcdn keys s3`: prints an API key's S3 credentials.

use wcdn_json::keys::S3Credentials;
use wcdn_proto::pb::admin::v1::GetS3CredentialsRequest;

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    text,
};

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    key: String,
) -> Result<CommandOutcome, Failure> {
    let request = GetS3CredentialsRequest { key, host: client.host().to_owned() };
    let rpc = async |admin: &mut Admin, request| admin.keys.get_s3_credentials(request).await;
    let credentials = S3Credentials::from(client.call("the S3 credentials", request, rpc).await?);
    if output.is_json() {
        output.document(&credentials)?;
    } else {
        output.write(&client_settings(&credentials))?;
    }
    Ok(CommandOutcome::Done)
}

/// Returns one configuration section for aws-cli and one for rclone.
///
/// Without `acl`, rclone 1.60 and earlier mark every object `private`, which a public bucket rejects.
fn client_settings(credentials: &S3Credentials) -> String {
    let S3Credentials { access_key_id, secret_access_key, endpoint, region } = credentials;
    let [id, secret, endpoint, region] =
        [access_key_id, secret_access_key, endpoint, region].map(|value| text::plain(value));
    format!(
        "\
# For aws-cli 2.13 or later: add this to ~/.aws/config, then run `aws --profile wcdn s3 ls`
[profile wcdn]
aws_access_key_id = {id}
aws_secret_access_key = {secret}
endpoint_url = {endpoint}
region = {region}
s3 =
  addressing_style = path

# For rclone: add this to ~/.config/rclone/rclone.conf, then run `rclone lsd wcdn:`
[wcdn]
type = s3
provider = Other
acl = bucket-owner-full-control
bucket_acl = private
env_auth = false
access_key_id = {id}
secret_access_key = {secret}
endpoint = {endpoint}
region = {region}
"
    )
}
