//! API keys, as an operator makes and ends them.

use tonic::{Code, Request};
use tonic_types::StatusExt as _;
use wcdn_proto::pb::admin::v1::{
    Change, CreateKeyRequest, GetCallerRequest, KeySettings, RevokeKeyRequest,
};

use super::Operator;

impl Operator {
    /// Makes a key that may ask so often a minute, 0 for as often as all; its text, once every node has
    /// heard of it.
    ///
    /// # Panics
    /// When it is refused, or a node has not.
    pub async fn create_key(&self, name: &str, per_minute: u32) -> String {
        let scopes = vec!["cache:read".to_owned()];
        let settings = Some(KeySettings { scopes, per_minute, ..KeySettings::default() });
        let request = CreateKeyRequest { name: name.to_owned(), settings, all_tenants: true };
        let made = self.keys.clone().create_key(request).await.expect("the key is made");
        let made = made.into_inner();
        self.complete(&made.change.expect("a new key is a change")).await;
        made.text
    }

    /// Ends a key.
    ///
    /// # Panics
    /// When it is refused.
    pub async fn revoke_key(&self, name: &str) -> Change {
        let request = RevokeKeyRequest { key: name.to_owned(), reason: "a test".to_owned() };
        let ended = self.keys.clone().revoke_key(request).await.expect("the key is ended");
        ended.into_inner().change.expect("the end of a key is a change")
    }

    /// Why this control plane refuses a key; empty if it is good.
    ///
    /// # Panics
    /// When a key cannot be shown, or nobody answers.
    pub async fn why_refused(&self, key: &str) -> String {
        let mut request = Request::new(GetCallerRequest {});
        request.metadata_mut().insert("x-api-key", key.parse().expect("a key is text"));
        match self.anybody.clone().get_caller(request).await {
            Ok(_) => String::new(),
            Err(status) => {
                assert_ne!(status.code(), Code::Unavailable, "{status}");
                status.get_error_details().error_info().expect("a reason").reason.clone()
            }
        }
    }
}
