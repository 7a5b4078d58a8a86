//! Creating and restoring an ACME account.

use instant_acme::{Account, AccountCredentials, NewAccount};
use serde::{Deserialize, Serialize};

use crate::{error::AcmeError, http::Http};

/// An account in the form in which it is stored. It contains a private key.
#[derive(Serialize, Deserialize)]
pub struct SavedAccount {
    /// The contact addresses that the certificate authority has on record.
    pub contact: Vec<String>,
    /// The account's URL and private key.
    pub credentials: serde_json::Value,
}

impl SavedAccount {
    /// Parses the JSON form. Returns `None` if it is corrupt.
    pub fn parse(text: &[u8]) -> Option<Self> {
        serde_json::from_slice(text).ok()
    }
}

impl std::fmt::Debug for SavedAccount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SavedAccount(…)")
    }
}

/// Restores a saved account and updates its contact addresses, or creates an account. Creating one accepts the terms
/// of service, so the operator must have agreed to them.
///
/// The second result is the account to save, if it has changed.
///
/// # Errors
/// Fails if the certificate authority is unreachable or rejects a request.
pub async fn open(
    http: Http,
    directory: &str,
    contact: &[String],
    saved: Option<SavedAccount>,
) -> Result<(Account, Option<SavedAccount>), AcmeError> {
    let builder = Account::builder_with_http(Box::new(http));
    let contacts: Vec<&str> = contact.iter().map(String::as_str).collect();
    if let Some(saved) = saved
        && let Ok(credentials) = AccountCredentials::deserialize(&saved.credentials)
    {
        let account = builder.from_credentials(credentials).await;
        let account = account.map_err(AcmeError::answered("the ACME directory"))?;
        if saved.contact == contact {
            return Ok((account, None));
        }
        let update = account.update_contacts(&contacts).await;
        update.map_err(AcmeError::answered("a contact update"))?;
        return Ok((account, Some(SavedAccount { contact: contact.to_vec(), ..saved })));
    }
    let new = NewAccount {
        contact: &contacts,
        terms_of_service_agreed: true,
        only_return_existing: false,
    };
    let created = builder.create(&new, directory.to_owned(), None).await;
    let (account, credentials) = created.map_err(AcmeError::answered("an account"))?;
    let credentials = serde_json::to_value(&credentials).expect("credentials serialize to JSON");
    Ok((account, Some(SavedAccount { contact: contact.to_vec(), credentials })))
}
