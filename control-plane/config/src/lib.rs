//! What a control plane is told at start: every key with its default, and what values make sense.

mod alerts;
mod analytics;
mod auto_size;
mod backup;
mod cdn;
mod encryption;
mod healing;
mod health;
mod keep_warm;
mod limits;
mod outgoing;
mod parts;
mod s3;
mod sites;
mod sso;
mod store;
mod storing;
mod uploads;
mod walrus;
mod walrus_sites;

use serde::{Deserialize, Serialize};
use wcdn_daemon::{config::Problems, proxy::Proxy};
use wcdn_proto::{Liveness, Span, pb::edge::v1::OriginPool};

pub use self::{
    alerts::Alerts,
    analytics::Analytics,
    auto_size::AUTO_SIZE,
    backup::{Backup, BackupChoice, BackupDestination},
    cdn::Cdn,
    encryption::Encryption,
    healing::Healing,
    health::Health,
    keep_warm::KeepWarm,
    limits::Limits,
    outgoing::Outgoing,
    parts::{Audit, Cluster, Cors, Gossip, Keys, Listen, Log, Receipts, Tls},
    s3::S3,
    sites::{Sites, SitesAcme},
    sso::{Sso, SsoRole},
    store::{InvalidStoreUrl, Store, StoreUrl},
    storing::{PublisherToken, Storing},
    uploads::{InvalidMediaRange, InvalidScanner, MediaRange, Scanner, Uploads},
    walrus::{OriginConfig, PublisherDialect, Walrus, WalrusNetwork},
    walrus_sites::{SuiFullNode, WalrusSites},
};
// Hidden items are for the other layers of the control plane, and are not a stable API.
#[doc(hidden)]
pub use self::{sites::is_host_name, store::encode as url_encode, walrus::listed};

/// The configuration of a control plane. `config.example.toml` shows every key with its default.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Where it listens.
    pub listen: Listen,
    /// Who it is among the nodes that gossip.
    pub gossip: Gossip,
    /// The certificate that is shown to operators and edges.
    pub tls: Tls,
    /// The proxies in front of it.
    pub proxy: Proxy,
    /// Where everything is kept.
    pub store: Store,
    /// How much of the past can be replayed.
    pub log: Log,
    /// The keys of the cluster.
    pub cluster: Cluster,
    /// API keys.
    pub keys: Keys,
    /// Sign-in with OpenID Connect.
    pub sso: Sso,
    /// Which pages of other origins may call the REST API.
    pub cors: Cors,
    /// Who did what.
    pub audit: Audit,
    /// How long figures of viewers are kept.
    pub analytics: Analytics,
    /// When a node counts as what.
    pub receipts: Receipts,
    /// The Walrus network.
    pub walrus: Walrus,
    /// The aggregators until some are set; empty means those of the network.
    #[serde(rename = "origin", skip_serializing_if = "Vec::is_empty")]
    pub origins: Vec<OriginConfig>,
    /// The publishers until some are set; empty means those of the network.
    #[serde(rename = "publisher", skip_serializing_if = "Vec::is_empty")]
    pub publishers: Vec<OriginConfig>,
    /// How origins are watched.
    pub health: Health,
    /// Which files are taken in, and how many at once.
    pub uploads: Uploads,
    /// How what was uploaded gets to Walrus.
    pub storing: Storing,
    /// The master key of server-side encryption.
    pub encryption: Encryption,
    /// Automatic backups.
    pub backup: Backup,
    /// The public URL of all regions.
    pub cdn: Cdn,
    /// The S3-compatible API.
    pub s3: S3,
    /// Website hosting and custom domains.
    pub sites: Sites,
    /// Sites that their owners publish on Sui.
    pub walrus_sites: WalrusSites,
    /// Where webhooks and alerts may go.
    pub outgoing: Outgoing,
    /// When somebody is told that something is wrong.
    pub alerts: Alerts,
    /// Vaults and sites that edges keep on disk.
    pub keep_warm: KeepWarm,
    /// What mends itself.
    pub healing: Healing,
    /// What operators and edges may take.
    pub limits: Limits,
    /// Set only by tests.
    #[doc(hidden)]
    #[serde(skip)]
    pub liveness: Liveness,
}

impl Config {
    /// Everything wrong with the values, at once.
    ///
    /// # Errors
    /// [`Problems`] names each key, its value and the remedy.
    pub fn check(&self) -> Result<(), Problems> {
        let mut problems = Problems::default();
        self.listen.check(&self.proxy, &mut problems);
        self.gossip.check(&self.listen, &mut problems);
        self.tls.check(&mut problems);
        self.proxy.check(&mut problems);
        self.store.check(&mut problems);
        self.log.check(&mut problems);
        self.cluster.check(&mut problems);
        self.sso.check(&mut problems);
        self.cors.check(&mut problems);
        self.audit.check(&mut problems);
        self.analytics.check(&mut problems);
        self.receipts.check(&mut problems);
        self.walrus.check(&mut problems);
        walrus::check_names("origin", &self.origins, &mut problems);
        walrus::check_names("publisher", &self.publishers, &mut problems);
        self.health.check(&mut problems);
        self.uploads.check(&mut problems);
        self.storing.check(&mut problems);
        let tokens = &self.storing.tokens;
        walrus::check_dialects(&self.origins, &self.publishers, tokens, &mut problems);
        self.backup.check(&mut problems);
        self.cdn.check(&self.sites.domain, &self.walrus_sites.domain, &mut problems);
        self.s3.check(&mut problems);
        self.sites.check(&mut problems);
        self.walrus_sites.check(&self.walrus, &self.sites, &mut problems);
        self.alerts.check(&mut problems);
        self.healing.check(&mut problems);
        self.limits.check(&mut problems);
        problems.into_result()
    }

    /// The origin pool until one is set.
    pub fn base_pool(&self) -> OriginPool {
        let mut pool = walrus::base_pool(&self.walrus, &self.origins, &self.publishers);
        if !self.uploads.enabled {
            // Drops the network's public publishers, which follow the configured ones.
            pool.publishers.truncate(self.publishers.len());
        }
        pool
    }
}

fn not_zero<'a>(problems: &mut Problems, counts: impl IntoIterator<Item = (&'a str, usize)>) {
    for (key, _) in counts.into_iter().filter(|(_, count)| *count == 0) {
        problems.push(key, "is 0; the minimum is 1");
    }
}

fn takes_time<'a>(problems: &mut Problems, spans: impl IntoIterator<Item = (&'a str, Span)>) {
    for (key, _) in spans.into_iter().filter(|(_, span)| span.duration().is_zero()) {
        problems.push(key, "is 0; the duration must be greater than zero");
    }
}

#[cfg(test)]
mod tests;
