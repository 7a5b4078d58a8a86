//! JSON types for API keys.

pub mod offboarding;
pub mod roles;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::{Span, parse_time_ms, pb::admin::v1 as admin};

use self::roles::KeyRole;
use crate::{InvalidField, sign_in::Session, some, time};

/// An API key, without its secret.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Key {
    /// Ten-character key ID, which is also part of the key's secret.
    #[schema(example = "4f8k2m9q1r")]
    pub id: String,
    /// Key name, unique among all API keys, including revoked and expired ones.
    #[schema(example = "ci")]
    pub name: String,
    #[schema(example = json!(["cache:purge"]))]
    pub scopes: Vec<String>,
    /// Vaults that the key is restricted to. A key with `vaults` or `owners` set can only access the listed vaults,
    /// plus all vaults of the listed owners. The list shows each vault's current name, or its ID if the vault was
    /// deleted.
    pub vaults: Vec<String>,
    pub owners: Vec<String>,
    pub networks: Vec<String>,
    /// Rate limit in requests per minute. If null, the control plane's default rate limit applies.
    pub per_minute: Option<u32>,
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Maximum size of an uploaded file, in bytes. If null, the control plane's default file size limit applies.
    pub max_file: Option<u64>,
    /// Quota for the total size of all file versions uploaded with this key, in bytes. Null for no limit.
    pub max_bytes: Option<u64>,
    /// Total size of all file versions uploaded with this key, in bytes.
    pub uploaded_bytes: u64,
    /// Whether the API key is limited to vaults that are shared with it. Vaults allowed by the key's `vaults` or
    /// `owners` field remain accessible.
    pub member_only: bool,
    /// Rotation interval in days, counted from the key's creation or last rotation. Null for no schedule.
    pub rotate_every_days: Option<u32>,
    /// Whether the API key expires if it is not rotated on schedule (`rotateEveryDays`).
    pub ends_if_not_rotated: bool,
    /// Time when the next rotation is due.
    #[schema(format = DateTime)]
    pub rotate_at: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    pub created_by: Option<String>,
    #[schema(format = DateTime)]
    pub rotated_at: Option<String>,
    /// Time when the key's old secret stops working after a rotation.
    #[schema(format = DateTime)]
    pub previous_until: Option<String>,
    #[schema(format = DateTime)]
    pub revoked_at: Option<String>,
    #[schema(format = DateTime)]
    pub used_at: Option<String>,
    pub used_from: Option<String>,
    /// Grows with every change to it; it is the ETag.
    #[serde(skip)]
    pub revision: u64,
}

/// A new or rotated API key. The secret is only returned in this response.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MadeKey {
    pub id: String,
    /// The secret to send with API requests.
    #[schema(example = "wcdn_4f8k2m9q1r_…")]
    pub key: String,
    pub about: Option<Key>,
}

/// The credentials and settings with which an S3 client acts as an API key.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct S3Credentials {
    /// Access key ID, which is the ID of the API key.
    #[schema(example = "4f8k2m9q1r")]
    pub access_key_id: String,
    /// Secret access key. It changes when the API key is rotated.
    pub secret_access_key: String,
    /// URL of the S3 API. This is the control plane's `s3.public_url`. If that is not set, the URL combines the host
    /// of this request with the port of the S3 listener.
    #[schema(example = "https://s3.example.com")]
    pub endpoint: String,
    /// Region to configure in S3 clients.
    #[schema(example = "auto")]
    pub region: String,
}

/// The API key that authenticated the request, and the server's storage defaults.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Me {
    pub key: Option<Key>,
    /// The session that authenticated the request. Omitted if the client sent an API key.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub session: Option<Session>,
    /// IP address of the client.
    pub address: Option<String>,
    /// Default storage duration for uploads, in Walrus epochs (storage periods). An upload or a vault can override the
    /// default duration. Older servers omit this field.
    #[schema(required = false, example = 26)]
    pub default_epochs: u32,
    /// Whether a new vault renews its storage if the request omits `renew`. Always true, except on older servers.
    #[schema(required = false)]
    pub default_renew: bool,
    /// Whether a new vault batches small files if the request omits `batch`. Always true, except on older servers.
    #[schema(required = false)]
    pub default_batch: bool,
    /// Length of a Walrus epoch (storage period) in seconds. Omitted if the epoch length is unknown. For a local Walrus
    /// network with a Sui full node, the control plane assumes one day.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = 1_209_600)]
    pub epoch_seconds: Option<u64>,
    /// Presets for the `scopes` of an API key. Older servers omit this field.
    #[schema(required = false)]
    pub key_roles: Vec<KeyRole>,
}

/// Settings for a new API key.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewKey {
    #[schema(example = "ci")]
    pub name: String,
    /// Scopes to grant, such as "cache:purge". "*" grants all scopes.
    #[schema(example = json!(["cache:purge"]))]
    scopes: Vec<String>,
    /// IDs or names of the vaults to restrict the key to. A key with `vaults` or `owners` set can only access the
    /// listed vaults, plus all vaults of the listed owners. The key keeps its access to a vault that is later renamed.
    #[serde(default)]
    vaults: Vec<String>,
    /// Owners (tenants) whose vaults the key can access.
    #[serde(default)]
    owners: Vec<String>,
    /// IP ranges that the key can be used from, such as "192.0.2.0/24". Empty for any address.
    #[serde(default)]
    networks: Vec<String>,
    /// Rate limit in requests per minute. If null, the control plane's default rate limit applies.
    #[serde(default)]
    per_minute: Option<u32>,
    /// Time when the key expires. Null for no expiry.
    #[serde(default)]
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    /// Maximum size of an uploaded file, in bytes. If null, the control plane's default file size limit applies.
    #[serde(default)]
    max_file: Option<u64>,
    /// Quota for the total size of all file versions uploaded with this key, in bytes. Null for no limit.
    #[serde(default)]
    max_bytes: Option<u64>,
    /// Whether the API key is limited to vaults that are shared with it. Vaults allowed by the key's `vaults` or
    /// `owners` field remain accessible.
    #[serde(default)]
    member_only: bool,
    /// Rotation interval in days, counted from the key's creation or last rotation. Before the API key is due for
    /// rotation, WCDN sends a reminder event to webhooks. Null for no schedule.
    #[serde(default)]
    rotate_every_days: Option<u32>,
    /// Whether the API key expires if it is not rotated on schedule (`rotateEveryDays`). Replaces `expiresAt`.
    #[serde(default)]
    ends_if_not_rotated: bool,
    /// Confirms that the key is not restricted to vaults or tenants. Required in that case.
    #[serde(default)]
    #[schema(example = true)]
    pub all_tenants: bool,
}

/// Updates to an API key. Omitted fields are unchanged, and null clears a field.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct KeyPatch {
    #[serde(default)]
    #[schema(example = json!(["cache:purge", "cache:read"]))]
    scopes: Option<Vec<String>>,
    #[serde(default, with = "given")]
    vaults: Option<Option<Vec<String>>>,
    #[serde(default, with = "given")]
    owners: Option<Option<Vec<String>>>,
    #[serde(default, with = "given")]
    networks: Option<Option<Vec<String>>>,
    #[serde(default, with = "given")]
    per_minute: Option<Option<u32>>,
    #[serde(default, with = "given")]
    #[schema(format = DateTime)]
    expires_at: Option<Option<String>>,
    #[serde(default, with = "given")]
    max_file: Option<Option<u64>>,
    #[serde(default, with = "given")]
    max_bytes: Option<Option<u64>>,
    #[serde(default)]
    member_only: Option<bool>,
    #[serde(default, with = "given")]
    rotate_every_days: Option<Option<u32>>,
    #[serde(default)]
    ends_if_not_rotated: Option<bool>,
    /// Confirms that the update removes the key's last restriction to vaults or tenants. Required in that case.
    #[serde(default)]
    pub all_tenants: bool,
}

/// Options for rotating an API key.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct Rotation {
    /// How long the key's old secret stays valid, such as "24h". Use "0s" to invalidate the old secret immediately.
    /// Default: the grace period in the control plane's configuration.
    #[schema(example = "24h")]
    pub grace: Option<String>,
    /// Start of the grace period. Default: now.
    #[schema(format = DateTime)]
    pub at: Option<String>,
}

/// A field that may be left out, and may be null.
pub(crate) mod given {
    use serde::{Deserialize, Deserializer};

    pub(crate) fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Option<T>>, D::Error> {
        Option::deserialize(deserializer).map(Some)
    }
}

impl From<admin::ApiKey> for Key {
    fn from(key: admin::ApiKey) -> Self {
        let settings = key.settings.unwrap_or_default();
        Self {
            id: key.id,
            name: key.name,
            scopes: settings.scopes,
            vaults: key.vault_names,
            owners: settings.owners,
            networks: settings.networks,
            per_minute: Some(settings.per_minute).filter(|count| *count > 0),
            expires_at: time(settings.expires_at_ms),
            max_file: Some(settings.max_file).filter(|bytes| *bytes > 0),
            max_bytes: Some(settings.max_bytes).filter(|bytes| *bytes > 0),
            uploaded_bytes: key.uploaded_bytes,
            member_only: settings.member_only.unwrap_or(false),
            rotate_every_days: settings.rotate_every_days.filter(|days| *days > 0),
            ends_if_not_rotated: settings.ends_if_not_rotated.unwrap_or(false),
            rotate_at: time(key.rotate_at_ms),
            created_at: time(key.created_at_ms),
            created_by: some(key.created_by),
            rotated_at: time(key.rotated_at_ms),
            previous_until: time(key.previous_until_ms),
            revoked_at: time(key.revoked_at_ms),
            used_at: time(key.used_at_ms),
            used_from: some(key.used_from),
            revision: key.revision,
        }
    }
}

impl From<admin::GetS3CredentialsResponse> for S3Credentials {
    fn from(response: admin::GetS3CredentialsResponse) -> Self {
        let admin::GetS3CredentialsResponse { access_key_id, secret_access_key, endpoint, region } =
            response;
        Self { access_key_id, secret_access_key, endpoint, region }
    }
}

impl Key {
    /// Ten digits.
    pub fn id(&self) -> &str {
        &self.id
    }
}

impl NewKey {
    /// What it may do.
    ///
    /// # Errors
    /// What is no time.
    pub fn settings(self) -> Result<admin::KeySettings, InvalidField> {
        Ok(admin::KeySettings {
            scopes: self.scopes,
            vaults: self.vaults,
            owners: self.owners,
            networks: self.networks,
            per_minute: self.per_minute.unwrap_or(0),
            expires_at_ms: moment("expiresAt", self.expires_at)?,
            max_file: self.max_file.unwrap_or(0),
            max_bytes: self.max_bytes.unwrap_or(0),
            member_only: Some(self.member_only),
            rotate_every_days: Some(self.rotate_every_days.unwrap_or(0)),
            ends_if_not_rotated: Some(self.ends_if_not_rotated),
        })
    }
}

impl KeyPatch {
    /// What a key may do that could do this before.
    ///
    /// # Errors
    /// What is no time.
    pub fn settings(self, before: admin::KeySettings) -> Result<admin::KeySettings, InvalidField> {
        let expires_at_ms = match self.expires_at {
            Some(given) => moment("expiresAt", given)?,
            None => before.expires_at_ms,
        };
        Ok(admin::KeySettings {
            scopes: self.scopes.unwrap_or(before.scopes),
            vaults: self.vaults.map_or(before.vaults, Option::unwrap_or_default),
            owners: self.owners.map_or(before.owners, Option::unwrap_or_default),
            networks: self.networks.map_or(before.networks, Option::unwrap_or_default),
            per_minute: self.per_minute.map_or(before.per_minute, Option::unwrap_or_default),
            expires_at_ms,
            max_file: self.max_file.map_or(before.max_file, Option::unwrap_or_default),
            max_bytes: self.max_bytes.map_or(before.max_bytes, Option::unwrap_or_default),
            member_only: self.member_only.or(before.member_only),
            rotate_every_days: self
                .rotate_every_days
                .map_or(before.rotate_every_days, |days| Some(days.unwrap_or(0))),
            ends_if_not_rotated: self.ends_if_not_rotated.or(before.ends_if_not_rotated),
        })
    }
}

/// A time that was given, in Unix milliseconds; 0 if there is none.
///
/// # Errors
/// What is no time.
pub fn moment(field: &str, text: Option<String>) -> Result<u64, InvalidField> {
    let Some(text) = text else { return Ok(0) };
    parse_time_ms(&text).map_err(|error| InvalidField::new(field, format!("is invalid: {error}")))
}

/// A length of time, in milliseconds.
///
/// # Errors
/// What is none.
pub fn span(field: &str, text: &str) -> Result<u64, InvalidField> {
    let wrong = |error| InvalidField::new(field, format!("is invalid: {error}"));
    let span = text.parse::<Span>().map_err(wrong)?;
    Ok(u64::try_from(span.duration().as_millis()).unwrap_or(u64::MAX))
}
