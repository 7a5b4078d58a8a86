//! Switching a site to another deploy.
//!
//! Edges switch at slightly different times, and browsers keep old pages open. A site therefore also serves the assets of the deploy
//! that is about to go live, and of those that were live recently.

use serde_json::{Value, json};
use wcdn_proto::site::lookup_name;

use super::{
    SiteResult,
    deploys::lock_with_deploy,
    invalidate, last_modified,
    manifests::MAX_FALLBACK_DEPLOYS,
    model::{Deploy, Site, Switch, SwitchKind},
    order, record, retention, review,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    audit::{author::Author, model::AuditAction},
    files::names,
    now_ms, sql,
};

/// How long the assets of an announced deploy are served if it does not go live.
const ANNOUNCEMENT_MS: u64 = 60_000;

/// How long the assets of a replaced deploy are served.
const REPLACED_ASSETS_MS: u64 = 7 * 86_400_000;

impl Store {
    /// Makes the site serve the assets of a deploy that is about to go live. Rejects a switch that would fail now.
    pub async fn announce_deploy(
        &self,
        site: &Site,
        id: &str,
        switch: Switch<'_>,
    ) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            let (site, deploy) = match lock_with_deploy(&mut tx, site, id).await? {
                Ok(locked) => locked,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            if switch.is_done(&site, &deploy) {
                return Ok(Rollback(Ok(())));
            }
            if let Err(refused) = switch.check(&site, &deploy) {
                return Ok(Rollback(Err(refused)));
            }
            serve_assets_for(&mut tx, id, ANNOUNCEMENT_MS).await?;
            invalidate::replace_fallback_tag(&mut tx, site.vault.id.as_str()).await?;
            names::enqueue_vault(&mut tx, &[site.vault.id.as_str()]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Publishes a deploy. It goes live, or is only served as a preview if `switch` is `None`.
    ///
    /// At most `retained` deploys that were live, as many previews, and the newest previews of as many branches are kept.
    pub async fn publish_deploy(
        &self,
        site: &Site,
        deploy: &Deploy,
        switch: Option<Switch<'_>>,
        retained: u32,
        author: &Author,
    ) -> SiteResult<(Site, Deploy)> {
        let replaces = switch.map(|it| it.replaces);
        let make_public = switch.is_some_and(|it| it.kind.makes_public());
        let (cost_frost, is_cost_pending) = match deploy.is_published {
            true => (deploy.cost_frost, deploy.is_cost_pending),
            false => self.deploy_cost(site, &deploy.id, deploy.created_at_ms).await?,
        };
        self.transaction(None, |mut tx| async {
            let (mut site, mut deploy) = match lock_with_deploy(&mut tx, site, &deploy.id).await? {
                Ok(locked) => locked,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            let action = match switch {
                None if deploy.is_published => return Ok(Rollback(Ok((site, deploy)))),
                None => AuditAction::SITE_PREVIEW,
                Some(switch) if switch.is_done(&site, &deploy) => {
                    if switch.kind != SwitchKind::Publish {
                        keep_live(&mut tx, &site, &deploy, switch.kind, author).await?;
                    }
                    return Ok(Commit(tx, Ok((site, deploy))));
                }
                Some(switch) => {
                    if let Err(refused) = switch.check(&site, &deploy) {
                        withdraw_announcement(&mut tx, &site, &deploy.id).await?;
                        return Ok(Commit(tx, Err(refused)));
                    }
                    order::record_switch(&mut tx, &site, &deploy, switch.kind).await?;
                    match deploy.is_published && !deploy.is_preview {
                        true => AuditAction::SITE_ROLLBACK,
                        false => AuditAction::SITE_DEPLOY,
                    }
                }
            };
            let (now, previous) = (now_ms(), site.live.clone());
            if action == AuditAction::SITE_DEPLOY {
                (deploy.base, deploy.is_preview) = (previous.clone(), false);
            }
            (deploy.is_published, deploy.cost_frost) = (true, cost_frost);
            let is_preview = replaces.is_none();
            // A rollback keeps the mark, so that rolling forward hides the deploy again. A promoted preview is a release,
            // whose assets open pages still need after the next one.
            let keeps_mark = deploy.is_protected && action != AuditAction::SITE_DEPLOY;
            deploy.is_protected = site.protects(is_preview) || keeps_mark;
            // Edges have loaded an announced deploy's fallback manifest. It stays valid unless retention deletes a source.
            if replaces.is_some()
                && (i64::from(retained) <= MAX_FALLBACK_DEPLOYS
                    || !serves_assets(&mut tx, &deploy.id).await?)
            {
                invalidate::replace_fallback_tag(&mut tx, site.vault.id.as_str()).await?;
            }
            sqlx::query(
                "UPDATE deploys SET published_at_ms = $1, cost_frost = $2, base = $3, \
                 preview = $4, remove_at_ms = 0, fallback_until_ms = 0, cost_pending = $6, \
                 instant = instant | $6, protected = $7 WHERE id = $5",
            )
            .bind(sql(now))
            .bind(sql(cost_frost))
            .bind(&deploy.base)
            .bind(i64::from(deploy.is_preview))
            .bind(&deploy.id)
            .bind(i64::from(is_cost_pending))
            .bind(i64::from(deploy.is_protected))
            .execute(&mut *tx)
            .await?;
            if replaces.is_some() {
                site.last_modified_s =
                    last_modified::advance(&mut tx, site.vault.id.as_str()).await?;
                sqlx::query("UPDATE sites SET live = $1, deployed_at_ms = $2 WHERE name = $3")
                    .bind(&deploy.id)
                    .bind(sql(now))
                    .bind(&site.name)
                    .execute(&mut *tx)
                    .await?;
                serve_assets_for(&mut tx, &previous, REPLACED_ASSETS_MS).await?;
                (site.live, site.deployed_at_ms) = (deploy.id.clone(), now);
            }
            retention::limit_published(&mut tx, &site, &deploy, retained).await?;
            // Edges may have cached that a host name has no site, which the vault's ID does not invalidate.
            let mut hosts = vec![site.name.clone(), format!("{}--{}", deploy.id, site.name)];
            if !deploy.branch_label.is_empty() {
                hosts.push(format!("{}--{}", deploy.branch_label, site.name));
            }
            if previous.is_empty() {
                hosts.extend(custom_hosts(&mut tx, &site).await?);
            }
            let hosts: Vec<String> = hosts.iter().map(|host| lookup_name(host)).collect();
            let changed = hosts.iter().map(String::as_str).chain([site.vault.id.as_str()]);
            names::enqueue_vault(&mut tx, &changed.collect::<Vec<_>>()).await?;
            let mut detail = audit_detail(&deploy, &previous);
            if action != AuditAction::SITE_ROLLBACK {
                review::add_accepted_risks(&mut tx, &deploy.id, &mut detail).await?;
            }
            if make_public {
                detail["makePublic"] = json!(true);
            }
            record(&mut tx, action, &site, detail, author).await?;
            Ok(Commit(tx, Ok((site, deploy))))
        })
        .await
    }
}

/// Applies a rollback to the live deploy, whose only effect is that no unpublished deploy replaces it.
async fn keep_live(
    tx: &mut Tx,
    site: &Site,
    live: &Deploy,
    kind: SwitchKind,
    author: &Author,
) -> Result<(), StoreError> {
    if order::record_switch(tx, site, live, kind).await? > 0 {
        record(tx, AuditAction::SITE_ROLLBACK, site, audit_detail(live, &live.id), author).await?;
    }
    Ok(())
}

fn audit_detail(deploy: &Deploy, previous: &str) -> Value {
    let mut detail = json!({
        "deploy": deploy.id,
        "previous": previous,
        "message": deploy.message,
        "files": deploy.files,
    });
    if !deploy.branch.is_empty() {
        detail["branch"] = json!(deploy.branch);
    }
    detail
}

/// Extends the time for which a site serves the assets of a deploy.
async fn serve_assets_for(tx: &mut Tx, deploy: &str, duration_ms: u64) -> Result<(), StoreError> {
    let now = now_ms();
    sqlx::query(
        "UPDATE deploys SET fallback_since_ms = $1, \
         fallback_until_ms = CASE WHEN fallback_until_ms < $2 THEN $2 ELSE fallback_until_ms END \
         WHERE id = $3",
    )
    .bind(sql(now))
    .bind(sql(now + duration_ms))
    .bind(deploy)
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Stops serving the assets of a deploy that was announced but did not go live.
async fn withdraw_announcement(tx: &mut Tx, site: &Site, deploy: &str) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE deploys SET fallback_until_ms = 0 WHERE id = $1 AND fallback_until_ms <= $2",
    )
    .bind(deploy)
    .bind(sql(now_ms() + ANNOUNCEMENT_MS))
    .execute(&mut **tx)
    .await?;
    invalidate::replace_fallback_tag(tx, site.vault.id.as_str()).await?;
    names::enqueue_vault(tx, &[site.vault.id.as_str()]).await
}

async fn serves_assets(tx: &mut Tx, deploy: &str) -> Result<bool, StoreError> {
    let select = sqlx::query_scalar("SELECT fallback_until_ms FROM deploys WHERE id = $1");
    let until_ms: i64 = select.bind(deploy).fetch_one(&mut **tx).await?;
    Ok(until_ms > 0)
}

async fn custom_hosts(tx: &mut Tx, site: &Site) -> Result<Vec<String>, StoreError> {
    let select = sqlx::query_scalar("SELECT host FROM domains WHERE vault = $1");
    Ok(select.bind(site.vault.id.as_str()).fetch_all(&mut **tx).await?)
}
