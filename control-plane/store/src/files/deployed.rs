//! The files that deploys use: their paths on the site, and the rule that keeps a deploy immutable.
//!
//! Writers apply the rule while they hold the vault's lock, which publishing a deploy takes too.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sqlx::AnyConnection;

use super::{
    log_change::FileDeletion,
    model::{File, FileRefused},
};
use crate::{
    ROWS, Store, StoreError, Tx,
    audit::author::{Author, DeployAccess},
    db::{statement::Statement, transaction::lock_vaults_of_files},
};

/// A vault's ID or name, and a file name.
pub type VaultAndName = (String, String);

/// A file that was uploaded for a deploy.
#[derive(Debug, Clone)]
pub struct SiteFile {
    pub site: String,
    /// One of its paths on the site, with a leading slash.
    pub path: String,
    /// The access that changing the file requires.
    required: DeployAccess,
    /// The BLAKE3 hash that the deploy expects.
    pub(crate) digest: Vec<u8>,
}

impl File {
    /// Returns the site that the file was uploaded for, and its first path there, with a leading slash. No deploy uses a trashed file.
    pub fn site_and_path(&self) -> Option<(&str, &str)> {
        if self.hosted_site.is_empty() || self.trashed_at_ms > 0 {
            return None;
        }
        Some((self.hosted_site.as_str(), first_path(self.name.as_str())?))
    }
}

impl SiteFile {
    /// Returns whether the deploy serves the version whose plain text has this digest.
    pub fn uses(&self, digest: &[u8]) -> bool {
        self.digest == digest
    }

    pub(crate) fn is_locked_for(&self, author: &Author) -> bool {
        author.deploy_access < self.required
    }

    /// Adds the site and the path to the details of an event.
    pub(crate) fn annotate(&self, detail: &mut Value) {
        detail["site"] = json!(self.site);
        detail["path"] = json!(self.path);
    }
}

/// Decides whether `author` may remove or replace a file. Returns a warning, which is empty if no retained deploy uses the file.
pub fn check(file: Option<&SiteFile>, author: &Author) -> Result<String, FileRefused> {
    let Some(file) = file else { return Ok(String::new()) };
    let deploy = match file.required {
        DeployAccess::Unpublished => return Ok(String::new()),
        DeployAccess::Retained => "a retained deploy",
        DeployAccess::Live => "the live deploy",
    };
    let usage = format!("{deploy} of site {:?} serves {:?}", file.site, file.path);
    if file.is_locked_for(author) {
        return Err(FileRefused::Deployed(format!(
            "{usage}, so its file cannot be changed or removed; update the site with `wcdn deploy`, or use \
             --force (REST: force=true) with an API key that has the files:write scope"
        )));
    }
    Ok(format!(
        "{usage} from this file, and may now be broken; to repair it, deploy that build again"
    ))
}

/// Adds a warning to an audit entry, because S3 and tus responses have no place for it.
pub(crate) fn record_warning(detail: &mut Value, warning: &str) {
    if !warning.is_empty() {
        detail["warning"] = json!(warning);
    }
}

impl Store {
    /// Returns the site and path of those files that were uploaded for a deploy.
    pub async fn site_files(
        &self,
        files: &[VaultAndName],
    ) -> Result<BTreeMap<VaultAndName, SiteFile>, StoreError> {
        find_in_vaults(&mut *self.readers.acquire().await?, files).await
    }

    /// Like [`Self::site_files`], for one file outside the trash.
    pub async fn site_file(&self, file: &File) -> Result<Option<SiteFile>, StoreError> {
        if first_path(file.name.as_str()).is_none() {
            return Ok(None);
        }
        find_one(&mut *self.readers.acquire().await?, file).await
    }

    /// Returns the names of the sites that these vaults hold, by vault ID.
    pub async fn hosted_sites(
        &self,
        vaults: &[String],
    ) -> Result<BTreeMap<String, String>, StoreError> {
        let (mut connection, mut sites) = (self.readers.acquire().await?, BTreeMap::new());
        for vaults in vaults.chunks(ROWS) {
            let mut select =
                Statement::new(&connection, "SELECT vault, name FROM sites WHERE vault IN ");
            select.list(vaults);
            sites.extend(select.build_as::<(String, String)>().fetch_all(&mut *connection).await?);
        }
        Ok(sites)
    }
}

/// Applies [`check`] to every file of a deletion.
pub(crate) async fn check_deletion(
    tx: &mut Tx,
    deletion: &FileDeletion,
    author: &Author,
) -> Result<Result<(), FileRefused>, StoreError> {
    let mut select = Statement::new(tx, "SELECT f.id, f.vault, f.name FROM ");
    match deletion {
        _ if author.deploy_access == DeployAccess::Live => return Ok(Ok(())),
        FileDeletion::Files(ids) if !ids.is_empty() => select
            .push(
                "files f CROSS JOIN sites s WHERE s.vault = f.vault AND f.trashed_at_ms = 0 \
                 AND f.id IN ",
            )
            .list(ids.iter().map(ToString::to_string)),
        FileDeletion::OfVault(vault) => select
            .push(
                "sites s CROSS JOIN deploy_files d CROSS JOIN files f WHERE d.deploy = s.live \
                 AND f.vault = s.vault AND f.name = d.name AND f.trashed_at_ms = 0 AND s.vault = ",
            )
            .bind(vault.to_string())
            .push(" LIMIT 1"),
        FileDeletion::Files(_) | FileDeletion::LongTrashed(_) => return Ok(Ok(())),
    };
    let rows: Vec<(String, String, Vec<u8>)> = select.build_as().fetch_all(&mut **tx).await?;
    let (ids, files): (Vec<String>, Vec<VaultAndName>) =
        rows.into_iter().map(|(id, vault, name)| (id, (vault, text(&name)))).unzip();
    lock_vaults_of_files(tx, &ids, None).await?;
    let found = find_in_vaults(tx, &files).await?;
    Ok(found.values().try_for_each(|file| check(Some(file), author).map(drop)))
}

/// Like [`find`], for one file. No deploy uses a file in the trash.
pub(crate) async fn find_one(
    connection: &mut AnyConnection,
    file: &File,
) -> Result<Option<SiteFile>, StoreError> {
    let names = Vec::from_iter((file.trashed_at_ms == 0).then_some(file.name.as_str()));
    Ok(find(connection, file.vault.as_str(), names).await?.into_values().next())
}

/// Like [`find`], for files of several vaults.
pub(crate) async fn find_in_vaults(
    connection: &mut AnyConnection,
    files: &[VaultAndName],
) -> Result<BTreeMap<VaultAndName, SiteFile>, StoreError> {
    let (mut by_vault, mut found) = (BTreeMap::<&str, Vec<&str>>::new(), BTreeMap::new());
    for (vault, name) in files {
        by_vault.entry(vault).or_default().push(name);
    }
    for (vault, names) in by_vault {
        for (name, file) in find(connection, vault, names).await? {
            found.insert((vault.to_owned(), name), file);
        }
    }
    Ok(found)
}

/// Returns the site files among these names, by name. Runs no query unless a name has the form that deploys use.
pub(crate) async fn find(
    connection: &mut AnyConnection,
    vault: &str,
    mut names: Vec<&str>,
) -> Result<BTreeMap<String, SiteFile>, StoreError> {
    let mut found = BTreeMap::new();
    names.retain(|name| first_path(name).is_some());
    if names.is_empty() {
        return Ok(found);
    }
    let select = sqlx::query_as(
        "SELECT vault, name, live FROM sites WHERE vault = (SELECT v.id FROM vaults v \
         WHERE v.id = $1 OR v.name = $1 ORDER BY CASE WHEN v.id = $1 THEN 0 ELSE 1 END LIMIT 1)",
    );
    let site: Option<(String, String, String)> =
        select.bind(vault).fetch_optional(&mut *connection).await?;
    let Some((vault, site, live)) = site else { return Ok(found) };
    for name in &names {
        let (site, path) = (site.clone(), first_path(name).unwrap_or_default().to_owned());
        let file = SiteFile { site, path, required: DeployAccess::Unpublished, digest: Vec::new() };
        found.insert((*name).to_owned(), file);
    }
    for names in names.chunks(ROWS) {
        let mut select = Statement::new(
            connection,
            "SELECT d.name, d.path, d.digest, p.id FROM deploy_files d CROSS JOIN deploys p \
             WHERE p.id = d.deploy AND (p.remove_at_ms = 0 OR p.fallback_until_ms > 0) AND p.vault = ",
        );
        select.bind(vault.as_str()).push(" AND d.name IN ");
        select
            .list(names.iter().map(|name| name.as_bytes()))
            .push(" ORDER BY p.number DESC, d.path");
        let select = select.build_as::<(Vec<u8>, Vec<u8>, Vec<u8>, String)>();
        for (name, path, digest, deploy) in select.fetch_all(&mut *connection).await? {
            let required = if deploy == live { DeployAccess::Live } else { DeployAccess::Retained };
            if let Some(file) = found.get_mut(&text(&name)).filter(|it| it.required < required) {
                (file.path, file.required, file.digest) =
                    (format!("/{}", text(&path)), required, digest);
            }
        }
    }
    Ok(found)
}

/// Returns the path in a name of the form `<16 hex digits>/<path>`, which every file of a deploy has.
fn first_path(name: &str) -> Option<&str> {
    let (hash, path) = name.split_at_checked(16)?;
    (path.starts_with('/') && hash.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(path)
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
