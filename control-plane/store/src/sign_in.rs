//! Storage of people, their sessions, and the CLI logins that wait for their approval.
//!
//! A session acts as the API key of its [holder](crate::keys::holder), so permissions, quotas and memberships need nothing new.

pub mod conditions;
pub mod logins;
pub mod people;
pub mod sessions;
#[cfg(test)]
mod tests;
