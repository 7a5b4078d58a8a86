//! Checks the owners that requests name, and creates tenants for new names.

use wcdn_proto::typos::is_within;
use wcdn_store::tenants::state::TenantState;

use super::parse;
use crate::{auth::Caller, records::Records, refusal::Refusal};

/// Maximum number of edits between a name and the one that is suggested for it.
const MAX_EDITS: usize = 2;

/// An owner that a request may use. Call [`Self::register`] once the request has succeeded, so that a failed one creates nothing.
#[derive(Debug)]
#[must_use]
pub(crate) struct Owner {
    pub(crate) name: String,
    novelty: Novelty,
}

#[derive(Debug)]
enum Novelty {
    Known,
    /// The first vault that an unrestricted API key creates for itself.
    NewKeyOwner,
    NewTenant {
        similar: Option<String>,
    },
}

impl Owner {
    /// Returns the owner of a new vault, or of limits. An empty `requested` selects the caller's own.
    pub(crate) async fn resolve(
        records: &Records,
        caller: &Caller,
        requested: String,
    ) -> Result<Self, Refusal> {
        if caller.key.settings.is_bound() {
            return Ok(Self::known(own_tenant(caller, requested)?));
        }
        if !requested.is_empty() {
            return Self::named(records, "owner", parse::display_name("owner", requested)?).await;
        }
        let store = &records.store;
        let (name, state) = store.in_time(store.owner_for_key(&caller.key.name)).await?;
        let novelty = if state.is_some() { Novelty::Known } else { Novelty::NewKeyOwner };
        Ok(Self { name, novelty })
    }

    /// Checks a tenant that an API key or a trust rule is to get access to.
    pub(crate) async fn for_access(records: &Records, name: &str) -> Result<Self, Refusal> {
        let store = &records.store;
        if store.in_time(store.tenant_state(name)).await? == Some(TenantState::ApiKey) {
            return Err(Refusal::invalid("owners", key_owner_problem(name)));
        }
        Self::named(records, "owners", name.to_owned()).await
    }

    /// Records a new owner. Returns the warning that tells the caller about a new tenant, or an empty string.
    pub(crate) async fn register(self, records: &Records, caller: &Caller) -> String {
        let Self { name, novelty } = self;
        let (state, warning) = match novelty {
            Novelty::Known => return String::new(),
            Novelty::NewKeyOwner => (TenantState::ApiKey, String::new()),
            Novelty::NewTenant { similar } => {
                (TenantState::Active, format!("created the tenant {name:?}{}", suggest(similar)))
            }
        };
        // The request has succeeded, so the name is in use, and the next lookup adds its row.
        if let Err(error) = records.store.register_owner(&name, state, &caller.key.name).await {
            let error = &error as &dyn std::error::Error;
            tracing::warn!(tenant = name, error, "cannot record a new tenant yet");
        }
        warning
    }

    fn known(name: String) -> Self {
        Self { name, novelty: Novelty::Known }
    }

    async fn named(records: &Records, field: &str, name: String) -> Result<Self, Refusal> {
        let store = &records.store;
        let problem = match store.in_time(store.tenant_state(&name)).await? {
            Some(TenantState::Deleted) => format!(
                "names {name:?}, a deleted tenant; choose another name, or restore it with \
                 `wcdn tenants create NAME --adopt`"
            ),
            Some(_) => return Ok(Self::known(name)),
            None => {
                let similar = similar_tenant(records, &name).await?;
                if !records.rejects_unknown_tenants {
                    return Ok(Self { name, novelty: Novelty::NewTenant { similar } });
                }
                let suggestion = suggest(similar);
                format!(
                    "refers to the unknown tenant {name:?}; create it with \
                     `wcdn tenants create NAME`{suggestion}"
                )
            }
        };
        Err(Refusal::invalid(field, problem))
    }
}

/// Joins the warnings that are not empty.
pub(crate) fn join_warnings(warnings: impl IntoIterator<Item = String>) -> String {
    warnings.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join("; ")
}

/// Returns the tenant whose name is closest to `name`, if any is close.
pub(crate) async fn similar_tenant(
    records: &Records,
    name: &str,
) -> Result<Option<String>, Refusal> {
    let store = &records.store;
    let tenants = store.in_time(store.tenant_names(TenantState::Active)).await?;
    let fold = |text: &str| text.trim().to_lowercase().chars().collect::<Vec<_>>();
    let wanted = fold(name);
    let max_edits = (wanted.len() / 3).min(MAX_EDITS);
    let ranked = tenants.into_iter().filter_map(|tenant| {
        let folded = fold(&tenant);
        let edits = (0..=max_edits).find(|edits| is_within(&wanted, &folded, *edits))?;
        Some((edits, tenant))
    });
    Ok(ranked.min().map(|(_, tenant)| tenant))
}

fn suggest(similar: Option<String>) -> String {
    similar.map(|name| format!("; did you mean {name:?}?")).unwrap_or_default()
}

fn key_owner_problem(name: &str) -> String {
    format!(
        "names {name:?}, which is not a tenant, but owns the vaults of an unrestricted API key; \
         choose another name, or give those vaults to a tenant with \
         `wcdn tenants create NAME --adopt`"
    )
}

/// Selects one of the tenants of a restricted API key.
fn own_tenant(caller: &Caller, requested: String) -> Result<String, Refusal> {
    match caller.key.settings.owners.as_slice() {
        tenants if tenants.contains(&requested) => Ok(requested),
        [only] if requested.is_empty() => Ok(only.clone()),
        tenants if requested.is_empty() && !tenants.is_empty() => {
            let tenants = tenants.join(", ");
            let problem =
                format!("is missing; this API key can create vaults for these tenants: {tenants}");
            Err(Refusal::invalid("owner", problem))
        }
        _ => Err(Refusal::VaultsOnly { key: caller.key.name.clone() }),
    }
}
