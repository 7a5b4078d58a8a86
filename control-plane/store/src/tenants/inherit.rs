//! Passes an operator's suspension and cap to the vault or site that takes over a name, so that a tenant cannot shed them by
//! deleting or renaming a vault and creating it again.

use super::{
    model::{Limits, Subject, lower_cap},
    rows::{self, select_limits},
};
use crate::{
    StoreError, Tx, analytics::BucketSize, domains::model::Domain, files::names, now_ms,
    vaults::model::VaultId,
};

/// Gives `heir` the limits of the vault with the ID `predecessor`, unless its own are stricter. The caller notifies the edges.
pub(crate) async fn from_vault(
    tx: &mut Tx,
    predecessor: &str,
    heir: &VaultId,
) -> Result<(), StoreError> {
    let select = sqlx::query_as(select_limits!(
        " FROM tenant_limits l WHERE vault = $1 AND owner = '' AND (suspended_at_ms > 0 OR operator_cap > 0)"
    ));
    let old: Option<Limits> = select.bind(predecessor).fetch_optional(&mut **tx).await?;
    let Some(old) = old.filter(|old| old.vault != heir.as_str()) else { return Ok(()) };
    let (mut new, now) = (rows::lock(tx, &Subject::Vault(heir.to_string())).await?, now_ms());
    let month_ms = BucketSize::Month.bucket_start(now);
    let earlier = if new.inherited_month_ms == month_ms { new.inherited_bytes } else { 0 };
    // The larger total counts. A sum would count traffic twice if the name is passed back.
    let totals = rows::monthly_traffic(tx, &[&old, &new], now).await?;
    new.inherited_bytes = earlier + totals[0].saturating_sub(totals[1]);
    (new.inherited_month_ms, new.operator_cap) =
        (month_ms, lower_cap(new.operator_cap, old.operator_cap));
    new.cap_percent = new.cap_percent.max(new.threshold(totals[0].max(totals[1])));
    if new.suspended_at_ms == 0 {
        (new.suspended_at_ms, new.reason) = (old.suspended_at_ms, old.reason);
    }
    rows::save(tx, &new).await
}

/// Detaches a site name from the limits of its deleted site, and passes them to the new site's vault if there is one.
pub(crate) async fn from_site(
    tx: &mut Tx,
    name: &str,
    heir: Option<&VaultId>,
) -> Result<(), StoreError> {
    let detach = sqlx::query_scalar(
        "UPDATE tenant_limits SET site = '' WHERE site = $1 AND vault <> $2 RETURNING vault",
    );
    let detach = detach.bind(name).bind(heir.map_or("", VaultId::as_str));
    let predecessor: Option<String> = detach.fetch_all(&mut **tx).await?.pop();
    match predecessor.zip(heir) {
        Some((predecessor, heir)) => {
            // Otherwise adding a domain again would restore limits that were lifted from the heir.
            let update = sqlx::query("UPDATE removed_hosts SET vault = $1 WHERE vault = $2");
            update.bind(heir.as_str()).bind(&predecessor).execute(&mut **tx).await?;
            from_vault(tx, &predecessor, heir).await
        }
        None => Ok(()),
    }
}

/// Gives a site the limits of its owner's previous site at a custom domain. Call it before the claim is saved as verified.
pub(crate) async fn from_host(tx: &mut Tx, claim: &Domain) -> Result<(), StoreError> {
    let select = sqlx::query_as(
        "SELECT l.vault, v.name FROM vaults v CROSS JOIN tenant_limits l WHERE v.id = $2 AND l.owner = '' AND l.vault IN ( \
         SELECT h.vault FROM verified_hosts h JOIN vaults o ON o.id = h.vault WHERE h.host = $1 AND o.owner = $3 \
         UNION SELECT vault FROM removed_hosts WHERE host = $1 AND owner = $3)",
    );
    let found: Vec<(String, String)> =
        select.bind(&claim.host).bind(&claim.vault).bind(&claim.owner).fetch_all(&mut **tx).await?;
    let Ok(heir) = claim.vault.parse() else { return Ok(()) };
    for (predecessor, name) in found {
        from_vault(tx, &predecessor, &heir).await?;
        names::enqueue_vault(tx, &[&claim.vault, &name]).await?;
    }
    Ok(())
}
