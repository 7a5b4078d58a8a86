//! Adding, updating and removing claims, with their audit entries and notifications to edges.

use serde_json::json;
use wcdn_proto::site;

use super::{
    CORRUPT_DOMAIN, load,
    model::{Domain, DomainSite, DomainStatus, new_token},
    select,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::names,
    jobs::FencingToken,
    now_ms,
    sites::last_modified,
    sql,
    tenants::inherit,
    vaults::{
        load_and_lock,
        model::{Vault, VaultScope},
    },
};

/// Key of the advisory lock that serializes new claims of Walrus Sites: "wdom" in ASCII.
const WALRUS_SITE_CLAIMS_LOCK_KEY: i64 = 0x7764_6f6d;

/// Minimum time for which a removed host name is remembered.
const REMOVED_HOST_RETENTION_MS: u64 = 365 * 86_400_000;

/// The reason why a claim cannot be added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DomainRefused {
    /// The site or vault was deleted, or belongs to another tenant.
    NoSite,
    /// The site or vault has the maximum number of claims.
    LimitReached,
}

/// The origin of an update.
#[derive(Debug, Clone, Copy)]
pub enum Updater<'a> {
    /// An API request.
    Caller(&'a Author),
    /// The background job, which must still hold its lease.
    Job(FencingToken),
}

impl Store {
    /// Adds a pending claim, or returns the site's existing claim to `host`. `scope` is the caller's.
    pub async fn add_domain(
        &self,
        scope: &VaultScope,
        site: &DomainSite,
        host: &str,
        (now_ms, first_check_at_ms): (u64, u64),
        max_per_site: u32,
        author: &Author,
    ) -> Result<Result<Domain, DomainRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            // The vault may have moved to another tenant since the caller looked it up.
            if lock_site(&mut tx, site).await?.is_some_and(|vault| !scope.includes(&vault)) {
                return Ok(Rollback(Err(DomainRefused::NoSite)));
            }
            let vault = &site.to_string();
            if let Some(existing) = load(&mut tx, vault, host).await? {
                return Ok(Rollback(Ok(existing)));
            }
            let count = sqlx::query_scalar("SELECT COUNT(*) FROM domains WHERE vault = $1");
            let count: i64 = count.bind(vault).fetch_one(&mut *tx).await?;
            if count >= i64::from(max_per_site) {
                return Ok(Rollback(Err(DomainRefused::LimitReached)));
            }
            sqlx::query(
                "INSERT INTO domains (host, vault, token, created_at_ms, next_check_at_ms, status, \
                 serves_vault) VALUES ($1, $2, $3, $4, $5, '{}', $6)",
            )
            .bind(host)
            .bind(vault)
            .bind(new_token())
            .bind(sql(now_ms))
            .bind(sql(first_check_at_ms))
            .bind(i64::from(matches!(site, DomainSite::Vault(_))))
            .execute(&mut *tx)
            .await?;
            let Some(domain) = load(&mut tx, vault, host).await? else {
                return Ok(Rollback(Err(DomainRefused::NoSite)));
            };
            names::enqueue_vault(&mut tx, &[site::HOSTS_LOOKUP_NAME]).await?;
            let entry = audit_entry(AuditAction::DOMAIN_ADD, &domain, Updater::Caller(author));
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(domain)))
        })
        .await
    }

    /// Applies `change` to the current state of a claim. Returns `None` if the claim no longer exists.
    ///
    /// Setting `is_verified` moves the host name to this claim, and it cannot be unset.
    pub async fn update_domain(
        &self,
        vault: &str,
        host: &str,
        updater: Updater<'_>,
        change: Box<dyn FnOnce(&mut Domain) + Send + '_>,
    ) -> Result<Option<Domain>, StoreError> {
        let fence = if let Updater::Job(fence) = updater { Some(fence) } else { None };
        self.transaction_once(fence, |mut tx| async {
            let Some(before) = lock_and_load(&mut tx, vault, host).await? else {
                return Ok(Rollback(None));
            };
            let mut after = before.clone();
            if !before.is_verified {
                after.status.order_backoff = inherited_backoff(&mut tx, host).await?;
            }
            change(&mut after);
            let mut entries = Vec::new();
            if after.is_verified && !before.is_verified {
                inherit::from_host(&mut tx, &after).await?;
                entries.extend(revoke_other_claim(&mut tx, &mut after).await?);
                last_modified::claim_host(&mut tx, vault, host).await?;
                entries.push(audit_entry(AuditAction::DOMAIN_VERIFY, &after, updater));
            } else if after.certificate_id() != before.certificate_id() {
                entries.push(certificate_entry(&after, updater));
            }
            if !entries.is_empty() {
                notify_edges(&mut tx, vault, host).await?;
            }
            let failures = [
                after.dns_failure().filter(|_| before.dns_failure().is_none()),
                after.certificate_failure().filter(|_| before.certificate_failure().is_none()),
            ];
            entries.extend(failures.into_iter().flatten().map(|why| failure_entry(&after, why)));
            if before.failure().is_some() && after.failure().is_none() {
                entries.push(audit_entry(AuditAction::DOMAIN_RECOVER, &after, updater));
            }
            save(&mut tx, &after).await?;
            if !entries.is_empty() {
                audit::append(&mut tx, &entries).await?;
            }
            Ok(Commit(tx, Some(after)))
        })
        .await
    }

    /// Removes a claim and its certificate. Returns the claim, or `None` if there was none.
    pub async fn remove_domain(
        &self,
        vault: &str,
        host: &str,
        author: &Author,
    ) -> Result<Option<Domain>, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(domain) = lock_and_load(&mut tx, vault, host).await? else {
                return Ok(Rollback(None));
            };
            delete(&mut tx, vault, host).await?;
            let entry = audit_entry(AuditAction::DOMAIN_REMOVE, &domain, Updater::Caller(author));
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Some(domain)))
        })
        .await
    }
}

/// Deletes all claims and certificates of a vault, or of the site that owns it.
pub(crate) async fn delete_for_vault(tx: &mut Tx, vault: &str) -> Result<(), StoreError> {
    let hosts = sqlx::query_scalar("SELECT host FROM domains WHERE vault = $1 ORDER BY host");
    let hosts: Vec<String> = hosts.bind(vault).fetch_all(&mut **tx).await?;
    for host in hosts {
        delete(tx, vault, &host).await?;
    }
    Ok(())
}

async fn delete(tx: &mut Tx, vault: &str, host: &str) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO removed_hosts (host, vault, owner, status, removed_at_ms) SELECT d.host, \
         d.vault, COALESCE((SELECT owner FROM vaults WHERE id = $2), ''), d.status, $3 \
         FROM domains d JOIN verified_hosts h ON h.host = d.host AND h.vault = d.vault \
         WHERE d.host = $1 AND d.vault = $2 \
         ON CONFLICT (host) DO UPDATE SET vault = excluded.vault, owner = excluded.owner, \
         status = excluded.status, removed_at_ms = excluded.removed_at_ms",
    )
    .bind(host)
    .bind(vault)
    .bind(sql(now_ms()))
    .execute(&mut **tx)
    .await?;
    let expire = sqlx::query("DELETE FROM removed_hosts WHERE removed_at_ms < $1");
    expire.bind(sql(now_ms().saturating_sub(REMOVED_HOST_RETENTION_MS))).execute(&mut **tx).await?;
    let claim = sqlx::query("DELETE FROM domains WHERE host = $1 AND vault = $2");
    claim.bind(host).bind(vault).execute(&mut **tx).await?;
    let verified = sqlx::query("DELETE FROM verified_hosts WHERE host = $1 AND vault = $2");
    if verified.bind(host).bind(vault).execute(&mut **tx).await?.rows_affected() > 0 {
        last_modified::release_host(tx, vault, host).await?;
        return notify_edges(tx, vault, host).await;
    }
    names::enqueue_vault(tx, &[site::HOSTS_LOOKUP_NAME]).await
}

/// Returns the order backoff of a host name's current or last verified claim, so that a new claim does not reset it.
async fn inherited_backoff(tx: &mut Tx, host: &str) -> Result<serde_json::Value, StoreError> {
    let status: String = sqlx::query_scalar(
        "SELECT COALESCE((SELECT d.status \
         FROM domains d JOIN verified_hosts h ON h.host = d.host AND h.vault = d.vault \
         WHERE d.host = $1), (SELECT status FROM removed_hosts WHERE host = $1), '{}')",
    )
    .bind(host)
    .fetch_one(&mut **tx)
    .await?;
    Ok(serde_json::from_str::<DomainStatus>(&status).map_err(|_| CORRUPT_DOMAIN)?.order_backoff)
}

/// Keeps other transactions from adding a claim for `site`. Returns its vault, if it has one.
async fn lock_site(tx: &mut Tx, site: &DomainSite) -> Result<Option<Vault>, StoreError> {
    match site {
        DomainSite::Deployed(vault) | DomainSite::Vault(vault) => {
            return load_and_lock(tx, vault).await;
        }
        // SQLite has a single writer.
        DomainSite::Walrus(_) if tx.backend_name() == "SQLite" => {}
        // A Walrus Site need not have a row to lock.
        DomainSite::Walrus(_) => {
            let lock = sqlx::query("SELECT 1 FROM pg_advisory_xact_lock($1)");
            lock.bind(WALRUS_SITE_CLAIMS_LOCK_KEY).execute(&mut **tx).await?;
        }
    }
    Ok(None)
}

async fn lock_and_load(tx: &mut Tx, vault: &str, host: &str) -> Result<Option<Domain>, StoreError> {
    // SQLite has a single writer.
    if tx.backend_name() != "SQLite" {
        let lock =
            sqlx::query("SELECT vault FROM domains WHERE host = $1 ORDER BY vault FOR UPDATE");
        lock.bind(host).execute(&mut **tx).await?;
    }
    load(tx, vault, host).await
}

/// Returns another site's verified claim to the pending state, and returns the audit entry for that site.
///
/// That claim gets a new token, so that its leftover TXT record cannot move the host name back. An automatic
/// certificate passes to `successor`, so that HTTPS keeps working. An uploaded one is the other tenant's, and is deleted.
async fn revoke_other_claim(
    tx: &mut Tx,
    successor: &mut Domain,
) -> Result<Option<AuditDraft>, StoreError> {
    const PROBLEM: &str = "another site or vault proved ownership of this host name; to move it back, \
        create the TXT record with its new value";
    let verified = select(tx, |query| {
        query.push("h.host = ").bind(successor.host.clone());
    });
    let Some(mut former) = verified.await?.pop() else { return Ok(None) };
    successor.certificate = former.certificate.take().filter(|it| !it.is_uploaded);
    (former.is_verified, former.token) = (false, new_token());
    former.is_reachable = false;
    former.status = DomainStatus::default();
    PROBLEM.clone_into(&mut former.status.ownership.problem);
    save(tx, &former).await?;
    last_modified::release_host(tx, &former.vault, &former.host).await?;
    names::enqueue_vault(tx, &[former.vault.as_str()]).await?;
    Ok(Some(failure_entry(&former, PROBLEM)))
}

async fn save(tx: &mut Tx, domain: &Domain) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE domains SET token = $1, next_check_at_ms = $2, status = $3, is_reachable = $4 \
         WHERE host = $5 AND vault = $6",
    )
    .bind(&domain.token)
    .bind(sql(domain.next_check_at_ms))
    .bind(serde_json::to_string(&domain.status).map_err(|_| CORRUPT_DOMAIN)?)
    .bind(i64::from(domain.is_reachable))
    .bind(&domain.host)
    .bind(&domain.vault)
    .execute(&mut **tx)
    .await?;
    if !domain.is_verified {
        return Ok(());
    }
    let (certificate, challenge) = (domain.certificate.as_ref(), domain.challenge.as_ref());
    let json = certificate.map(serde_json::to_string).transpose().map_err(|_| CORRUPT_DOMAIN)?;
    sqlx::query(
        "INSERT INTO verified_hosts (host, vault, certificate_id, certificate, sealed_key, \
         challenge_token, key_authorization) VALUES ($1, $2, $3, $4, $5, $6, $7) \
         ON CONFLICT (host) DO UPDATE SET vault = excluded.vault, \
         certificate_id = excluded.certificate_id, certificate = excluded.certificate, \
         sealed_key = excluded.sealed_key, challenge_token = excluded.challenge_token, \
         key_authorization = excluded.key_authorization",
    )
    .bind(&domain.host)
    .bind(&domain.vault)
    .bind(domain.certificate_id())
    .bind(json.unwrap_or_default())
    .bind(certificate.map(|it| it.sealed_key.clone()).unwrap_or_default())
    .bind(challenge.map_or("", |it| &it.token))
    .bind(challenge.map_or("", |it| &it.key_authorization))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Queues a change to `host`, and to its site, because the routes of the site's other hosts depend on it.
async fn notify_edges(tx: &mut Tx, vault: &str, host: &str) -> Result<(), StoreError> {
    names::enqueue_vault(tx, &[vault, &site::lookup_name(host), site::HOSTS_LOOKUP_NAME]).await
}

fn audit_detail(domain: &Domain) -> serde_json::Value {
    let mut detail = json!({ "site": domain.site, "owner": domain.owner, "host": domain.host });
    if domain.serves_vault() {
        detail["vault"] = json!(domain.vault_name);
    }
    detail
}

fn audit_entry(action: AuditAction, domain: &Domain, updater: Updater<'_>) -> AuditDraft {
    let detail = audit_detail(domain);
    match updater {
        Updater::Job(_) => AuditDraft::system(action, &domain.vault, detail),
        Updater::Caller(author) => AuditDraft {
            target: domain.vault.clone(),
            detail,
            ..AuditDraft::new_successful(AuditCategory::Operation, action, author.clone())
        },
    }
}

fn certificate_entry(domain: &Domain, updater: Updater<'_>) -> AuditDraft {
    let mut entry = audit_entry(AuditAction::DOMAIN_CERTIFICATE, domain, updater);
    match &domain.certificate {
        Some(certificate) => {
            entry.detail["issuer"] = json!(certificate.issuer);
            entry.detail["expires_at_ms"] = json!(certificate.expires_at_ms);
            entry.detail["uploaded"] = json!(certificate.is_uploaded);
        }
        None => entry.detail["deleted"] = json!(true),
    }
    entry
}

/// Builds an entry whose author is the control plane, because its cause may be another tenant's request.
fn failure_entry(domain: &Domain, problem: &str) -> AuditDraft {
    let mut detail = audit_detail(domain);
    detail["problem"] = json!(problem);
    AuditDraft::system(AuditAction::DOMAIN_FAIL, &domain.vault, detail)
}
