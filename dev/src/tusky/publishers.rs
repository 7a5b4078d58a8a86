//! Registers the Tusky simulators as additional publishers of a control plane.

use std::path::Path;

use wcdn_control_plane::{
    Config,
    config::{OriginConfig, PublisherDialect, PublisherToken},
};
use wcdn_proto::{OriginName, Span};

use super::{KEY_V1, KEY_V2, TuskySimulators};
use crate::secret_file;

impl TuskySimulators {
    /// Adds the publishers `tusky-v1` and `tusky-v2` to `config`, and writes their keys to `home`.
    pub(crate) fn add_as_publishers(&self, config: &mut Config, home: &Path) -> anyhow::Result<()> {
        let dialects = [PublisherDialect::TuskyV1, PublisherDialect::TuskyV2];
        let both = [(&self.v1, KEY_V1), (&self.v2, KEY_V2)];
        for ((endpoint, key), dialect) in both.into_iter().zip(dialects) {
            let name: OriginName = endpoint.dialect.as_str().parse()?;
            let file = home.join(format!("{name}.key"));
            secret_file::write(&file, key)?;
            let (publisher, lifetime) = (name.clone(), Span::secs(60));
            config.storing.tokens.push(PublisherToken { publisher, file, lifetime });
            let (url, cdn) = (endpoint.api.clone(), Some(endpoint.cdn.clone()));
            config.publishers.push(OriginConfig { name, url, trusted: false, dialect, cdn });
        }
        Ok(())
    }
}
