//! Who calls, and what they may do: decided once, for every surface.
//!
//! A call is named by its [`Operation`], which says what scopes admit to it. [`AccessControl`] looks up whoever shows a
//! key in the [`Keyring`], and gives a [`Caller`]. What cannot be told from the head of a call, such as that a
//! purge is of everything, is asked of the caller where it is known; so is which vaults it touches (`reach`).

mod access;
mod caller;
mod expiry;
mod keyring;
mod operation;
mod reach;
mod roles;
mod rotation;
pub mod s3;
mod tagged_token;
pub(crate) mod upload_url;
mod uses;

pub use self::{
    access::{AccessControl, check_rate_limit, request_id},
    caller::Caller,
    expiry::{Grant, expired},
    keyring::{Keyring, MAX_KEYS},
    operation::{Operation, RestEndpoint},
    roles::Roles,
};
