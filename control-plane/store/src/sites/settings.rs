//! The settings that a site has in addition to those of its vault.

use std::sync::LazyLock;

use crate::{
    StoreError, Tx,
    db::statement::Statement,
    settings::{
        Carrier::{Catalog, Edges},
        SetBy::Writer,
        Setting, Settings,
        Value::{Flag, Text},
        setting,
    },
};

/// The columns of the site `s` that hold its settings.
pub(super) static COLUMNS: LazyLock<String> = LazyLock::new(|| SiteSettings::column_list("s"));

/// The settings of a `Site`, which describes them.
#[derive(Debug, Clone, Default)]
pub(crate) struct SiteSettings {
    pub(super) primary_domain: String,
    pub(super) force_https: bool,
    pub(super) password_hash: String,
    pub(super) previews_only: bool,
}

impl Settings for SiteSettings {
    #[rustfmt::skip]
    fn declare(&mut self) -> Vec<Setting<'_>> {
        let Self { primary_domain, force_https, password_hash, previews_only } = self;
        vec![
            setting("primary_domain", "primaryDomain", Text(primary_domain), Writer, &[Edges]),
            setting("force_https", "forceHttps", Flag(force_https), Writer, &[Edges]),
            // A password also changes the vault, so `protection::save` must follow a change of these two.
            setting("password_hash", "password", Text(password_hash), Writer, &[Catalog, Edges]),
            setting("previews_only", "protection", Flag(previews_only), Writer, &[Catalog, Edges]),
        ]
    }
}

/// Stores the settings that differ from `before`, for a locked site.
pub(super) async fn save_changes(
    tx: &mut Tx,
    name: &str,
    before: &SiteSettings,
    after: &SiteSettings,
) -> Result<(), StoreError> {
    let mut update = Statement::new(tx, "UPDATE sites SET deploys = deploys");
    after.push_changes(before, &mut update);
    update.push(" WHERE name = ").bind(name);
    update.build().execute(&mut **tx).await?;
    Ok(())
}

/// Restores the defaults of a new site, whose row may remain from a deleted site with the same name.
pub(crate) async fn reset(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
    let mut select = Statement::new(tx, "SELECT ");
    select.push(&COLUMNS).push(" FROM sites s WHERE s.name = ").bind(name);
    let before = SiteSettings::read(&select.build().fetch_one(&mut **tx).await?)?;
    save_changes(tx, name, &before, &SiteSettings::default()).await
}
