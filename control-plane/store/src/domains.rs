//! Storage of custom domains. Any number of sites and vaults may claim a host name, and at most one claim is verified.
//!
//! A transaction that changes a claim locks all claims to its host name first.
//!
//! For a Walrus Site, the `vault` column holds the object ID. No vault has that ID, so no tenant's scope includes it.

pub mod acme;
pub mod change;
pub mod model;
#[cfg(test)]
mod tests;

use sqlx::AnyConnection;
use wcdn_proto::{ObjectId, pb::edge::v1::CustomHost};

pub(crate) use self::change::delete_for_vault;
use self::model::{Certificate, Challenge, Domain, DomainSite, parse_walrus_site_id};
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement},
    number, sql,
    vaults::{
        model::{VaultId, VaultScope},
        restrict_to_scope,
    },
};

const CORRUPT_DOMAIN: StoreError = StoreError::Damaged { what: "domain" };

/// A `LIKE` pattern for the stored status of a domain without a problem.
const HEALTHY_STATUS: &str = r#"%"dns_problem_since_ms":0,"certificate_problem":"",%"#;

const SELECT_DOMAINS: &str = "SELECT d.host, d.vault, \
    CASE WHEN d.serves_vault = 1 THEN '' ELSE COALESCE(s.name, d.vault) END AS site, \
    CASE WHEN d.serves_vault = 1 THEN v.name ELSE '' END AS vault_name, d.is_reachable, \
    COALESCE(v.owner, '') AS owner, d.token, d.created_at_ms, \
    d.next_check_at_ms, d.status, h.certificate, h.sealed_key, h.challenge_token, h.key_authorization \
    FROM domains d LEFT JOIN sites s ON s.vault = d.vault LEFT JOIN vaults v ON v.id = d.vault \
    LEFT JOIN verified_hosts h ON h.host = d.host AND h.vault = d.vault \
    WHERE ((s.name IS NOT NULL OR d.serves_vault = 1) AND v.id IS NOT NULL \
    OR d.vault LIKE '0x%') AND ";

/// SQL for the host name in the URLs of a vault's files: the oldest reachable domain, or the empty string.
macro_rules! url_host_of_vault {
    ($vault:literal) => {
        concat!(
            "COALESCE((SELECT dom.host FROM domains dom WHERE dom.vault = ",
            $vault,
            " AND dom.is_reachable = 1 ORDER BY dom.created_at_ms, dom.host LIMIT 1), '')"
        )
    };
}
pub(crate) use url_host_of_vault;

from_row! {
    struct Row {
        host: String,
        vault: String,
        site: String,
        vault_name: String,
        is_reachable: i64,
        owner: String,
        token: String,
        created_at_ms: i64,
        next_check_at_ms: i64,
        status: String,
        certificate: Option<String>,
        sealed_key: Option<Vec<u8>>,
        challenge_token: Option<String>,
        key_authorization: Option<String>,
    }
}

impl Store {
    /// Returns the name of the site that has verified `host`.
    pub async fn site_of_host(&self, host: &str) -> Result<Option<String>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT s.name FROM verified_hosts h JOIN sites s ON s.vault = h.vault \
             JOIN vaults v ON v.id = h.vault WHERE h.host = $1",
        );
        Ok(select.bind(host).fetch_optional(&self.readers).await?)
    }

    /// Returns the custom domain that the URLs of a vault's files use, or the empty string.
    pub async fn url_host(&self, vault: &VaultId) -> Result<String, StoreError> {
        let select = sqlx::query_scalar(concat!("SELECT ", url_host_of_vault!("$1")));
        Ok(select.bind(vault.as_str()).fetch_one(&self.readers).await?)
    }

    /// Returns the object ID of the Walrus Site that has verified `host`.
    pub async fn walrus_site_of_host(&self, host: &str) -> Result<Option<ObjectId>, StoreError> {
        let select = sqlx::query_scalar("SELECT vault FROM verified_hosts WHERE host = $1");
        let vault: Option<String> = select.bind(host).fetch_optional(&self.readers).await?;
        Ok(vault.as_deref().and_then(parse_walrus_site_id))
    }

    /// Lists the object IDs of the Walrus Sites that have a verified domain, in order.
    pub async fn walrus_sites_with_domains(&self) -> Result<Vec<ObjectId>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT DISTINCT vault FROM verified_hosts WHERE vault LIKE '0x%' ORDER BY vault",
        );
        let ids: Vec<String> = select.fetch_all(&self.readers).await?;
        Ok(ids.iter().filter_map(|id| parse_walrus_site_id(id)).collect())
    }

    /// Lists every verified host name with its certificate ID, which is empty if it has no certificate.
    pub async fn verified_hosts(&self) -> Result<Vec<CustomHost>, StoreError> {
        let select = sqlx::query_as(
            "SELECT h.host, h.certificate_id, h.vault, COALESCE(d.serves_vault, 0) FROM verified_hosts h \
             LEFT JOIN domains d ON d.host = h.host AND d.vault = h.vault \
             LEFT JOIN vaults v ON v.id = h.vault \
             WHERE v.id IS NOT NULL OR h.vault LIKE '0x%' ORDER BY h.host",
        );
        let rows: Vec<(String, String, String, i64)> = select.fetch_all(&self.readers).await?;
        let hosts =
            rows.into_iter().map(|(host, certificate_id, vault, serves_vault)| CustomHost {
                host,
                certificate_id,
                walrus_site: parse_walrus_site_id(&vault).is_some(),
                vault_id: if serves_vault == 0 { String::new() } else { vault },
            });
        Ok(hosts.collect())
    }

    /// Lists the host names that were removed, or else are only claimed, each with whether it was ever verified. Owners take
    /// turns up to `limit`, newest first.
    pub async fn inactive_hosts(&self, limit: u32) -> Result<Vec<(String, bool)>, StoreError> {
        let select = sqlx::query_as(
            "SELECT host, was_verified FROM (SELECT host, owner, removed_at_ms AS at_ms, \
             CAST(1 AS BIGINT) AS was_verified FROM removed_hosts UNION ALL \
             SELECT d.host, v.owner, d.created_at_ms, 0 FROM domains d LEFT JOIN vaults v ON v.id = d.vault) AS c \
             WHERE NOT EXISTS (SELECT 1 FROM verified_hosts h WHERE h.host = c.host) \
             ORDER BY ROW_NUMBER() OVER (PARTITION BY owner ORDER BY at_ms DESC, host), host LIMIT $1",
        );
        let rows: Vec<(String, i64)> =
            select.bind(i64::from(limit)).fetch_all(&self.readers).await?;
        Ok(rows.into_iter().map(|(host, was_verified)| (host, was_verified != 0)).collect())
    }

    /// Returns the verified claims to `hosts`.
    pub async fn verified_domains(&self, hosts: &[String]) -> Result<Vec<Domain>, StoreError> {
        if hosts.is_empty() {
            return Ok(Vec::new());
        }
        select(&mut *self.readers.acquire().await?, |query| {
            query.push("h.host IN ").list(hosts.iter().cloned());
        })
        .await
    }

    /// Lists the verified claims that are in the failing state, by host name.
    pub async fn failing_domains(&self) -> Result<Vec<Domain>, StoreError> {
        // Alerts read this often, so healthy rows are excluded before they are loaded and parsed.
        let mut domains = select(&mut *self.readers.acquire().await?, |query| {
            query.push("h.host IS NOT NULL AND d.status NOT LIKE ").bind(HEALTHY_STATUS.to_owned());
            query.push(" ORDER BY d.host");
        })
        .await?;
        domains.retain(|domain| domain.failure().is_some());
        Ok(domains)
    }

    /// Returns one site's or vault's claim to `host`.
    pub async fn domain(&self, vault: &str, host: &str) -> Result<Option<Domain>, StoreError> {
        load(&mut *self.readers.acquire().await?, vault, host).await
    }

    /// Lists the claims in `scope` that sort after the pair of host name and vault ID in `after`. If `site` is set,
    /// lists only its claims.
    pub async fn list_domains(
        &self,
        scope: &VaultScope,
        site: Option<&DomainSite>,
        after: (&str, &str),
        limit: u32,
    ) -> Result<Vec<Domain>, StoreError> {
        select(&mut *self.readers.acquire().await?, |query| {
            query.push("(d.host, d.vault) > ").list([after.0.to_owned(), after.1.to_owned()]);
            restrict_to_scope(query, scope);
            if let Some(site) = site {
                query.push(" AND d.vault = ").bind(site.to_string());
            }
            query.push(" ORDER BY d.host, d.vault LIMIT ").bind(i64::from(limit));
        })
        .await
    }

    /// Lists the claims whose next check is due. Owners take turns. Each owner's claims with a certificate come first, and
    /// then the most overdue.
    pub async fn due_domains(&self, now_ms: u64, limit: usize) -> Result<Vec<Domain>, StoreError> {
        select(&mut *self.readers.acquire().await?, |query| {
            query.push("d.next_check_at_ms <= ").bind(sql(now_ms)).push(
                " ORDER BY ROW_NUMBER() OVER (PARTITION BY v.owner \
                 ORDER BY COALESCE(h.certificate_id, '') = '', h.host IS NULL, \
                 d.next_check_at_ms), COALESCE(h.certificate_id, '') = '', \
                 d.next_check_at_ms LIMIT ",
            );
            query.bind(sql(limit as u64));
        })
        .await
    }
}

/// Returns one of the host names that a vault claims for its files.
pub(crate) async fn any_host_of_vault(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<Option<String>, StoreError> {
    let select = sqlx::query_scalar(
        "SELECT host FROM domains WHERE vault = $1 AND serves_vault = 1 ORDER BY host LIMIT 1",
    );
    Ok(select.bind(vault.as_str()).fetch_optional(connection).await?)
}

async fn load(
    connection: &mut AnyConnection,
    vault: &str,
    host: &str,
) -> Result<Option<Domain>, StoreError> {
    let found = select(connection, |query| {
        query.push("d.host = ").bind(host.to_owned());
        query.push(" AND d.vault = ").bind(vault.to_owned());
    });
    Ok(found.await?.pop())
}

/// Loads the claims that match the `WHERE` clause that `filter` writes.
async fn select(
    connection: &mut AnyConnection,
    filter: impl FnOnce(&mut Statement),
) -> Result<Vec<Domain>, StoreError> {
    let mut query = Statement::new(connection, SELECT_DOMAINS);
    filter(&mut query);
    let rows: Vec<Row> = query.build_as().fetch_all(connection).await?;
    rows.into_iter().map(Row::into_domain).collect()
}

impl Row {
    fn into_domain(self) -> Result<Domain, StoreError> {
        let certificate = match self.certificate.as_deref() {
            None | Some("") => None,
            Some(json) => Some(Certificate {
                sealed_key: self.sealed_key.unwrap_or_default(),
                ..serde_json::from_str(json).map_err(|_| CORRUPT_DOMAIN)?
            }),
        };
        let challenge = self.challenge_token.filter(|token| !token.is_empty());
        let challenge = challenge.zip(self.key_authorization);
        Ok(Domain {
            host: self.host,
            vault: self.vault,
            site: self.site,
            vault_name: self.vault_name,
            is_reachable: self.is_reachable != 0,
            owner: self.owner,
            token: self.token,
            created_at_ms: number(self.created_at_ms),
            next_check_at_ms: number(self.next_check_at_ms),
            is_verified: self.certificate.is_some(),
            status: serde_json::from_str(&self.status).map_err(|_| CORRUPT_DOMAIN)?,
            certificate,
            challenge: challenge
                .map(|(token, key_authorization)| Challenge { token, key_authorization }),
        })
    }
}
