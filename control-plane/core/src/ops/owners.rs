//! Checks the owners that requests name. Only `CreateTenant` creates a tenant.

use wcdn_proto::typos::is_within;
use wcdn_store::tenants::state::TenantState;

use super::parse;
use crate::{auth::Caller, records::Records, refusal::Refusal};

/// Maximum number of edits between a name and the one that is suggested for it.
const MAX_EDITS: usize = 2;

/// An owner that a request may use: a tenant, or the name under which an unrestricted API key keeps its own vaults.
#[derive(Debug)]
pub(crate) struct Owner {
    pub(crate) name: String,
    /// Whether an unrestricted API key is about to create its first vault for itself.
    is_new_key_owner: bool,
}

impl Owner {
    /// Returns the owner of a new vault, or of limits. An empty `requested` selects the caller's own.
    pub(crate) async fn resolve(
        records: &Records,
        caller: &Caller,
        requested: String,
    ) -> Result<Self, Refusal> {
        if caller.key.settings.is_bound() {
            return Ok(Self { name: own_tenant(caller, requested)?, is_new_key_owner: false });
        }
        if !requested.is_empty() {
            find(records, "owner", &requested).await?;
            return Ok(Self { name: requested, is_new_key_owner: false });
        }
        let store = &records.store;
        let (name, state) = store.in_time(store.owner_for_key(&caller.key.name)).await?;
        Ok(Self { name, is_new_key_owner: state.is_none() })
    }

    /// Records that the name belongs to the caller's API key, so that no tenant takes it. Call it once the vault exists.
    pub(crate) async fn register(self, records: &Records, caller: &Caller) {
        if !self.is_new_key_owner {
            return;
        }
        let insert =
            records.store.register_owner(&self.name, TenantState::ApiKey, &caller.key.name);
        // The name is in use by now, so the next lookup adds its row.
        if let Err(error) = insert.await {
            let error = &error as &dyn std::error::Error;
            tracing::warn!(owner = self.name, error, "cannot record the owner of a vault yet");
        }
    }
}

/// Checks a tenant that an API key, a trust rule or a role is to get access to.
pub(crate) async fn check_grant(records: &Records, name: &str) -> Result<(), Refusal> {
    match find(records, "owners", name).await? {
        TenantState::ApiKey => Err(Refusal::invalid("owners", key_owner_problem(name))),
        _ => Ok(()),
    }
}

/// Returns the state of an owner that exists.
///
/// The lookup precedes validation. Earlier versions accepted names that are invalid now, and operators must be able to suspend
/// and limit those tenants.
async fn find(records: &Records, field: &str, name: &str) -> Result<TenantState, Refusal> {
    let store = &records.store;
    let name = parse::text(field, name.to_owned())?;
    let problem = match store.in_time(store.tenant_state(&name)).await? {
        Some(TenantState::Deleted) => format!(
            "names {name:?}, a deleted tenant; choose another name, or restore it with \
             `wcdn tenants create NAME --adopt`"
        ),
        Some(state) => return Ok(state),
        None => {
            let name = parse::name_in(field, name)?;
            let suggestion = suggest(similar_tenant(records, &name).await?);
            format!(
                "refers to the unknown tenant {name:?}; create it with \
                 `wcdn tenants create NAME`{suggestion}"
            )
        }
    };
    Err(Refusal::invalid(field, problem))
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
