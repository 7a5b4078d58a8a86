//! What may be asked of a control plane, and how it is answered, whichever way it comes: each call takes
//! who asks and a message of `wcdn.admin.v1`, and gives one or a [`Refusal`](crate::refusal::Refusal).

pub(crate) mod alerts;
pub(crate) mod analytics;
pub(crate) mod audit;
pub(crate) mod blocks;
pub(crate) mod changes;
pub(crate) mod copies;
pub(crate) mod doctor;
pub(crate) mod events;
pub(crate) mod files;
pub(crate) mod health;
pub(crate) mod hooks;
pub(crate) mod imports;
pub(crate) mod keys;
pub(crate) mod links;
pub(crate) mod members;
pub(crate) mod names;
pub(crate) mod nodes;
pub(crate) mod origins;
pub(crate) mod page;
pub(crate) mod parse;
pub(crate) mod pins;
pub(crate) mod preloads;
pub(crate) mod receipts;
pub(crate) mod reserved_names;
pub(crate) mod retry;
pub(crate) mod streams;
pub(crate) mod uploads;
pub(crate) mod vaults;
pub(crate) mod webhooks;
