//! The content of the files that a selector matches, read page by page on a reader.

pub(crate) mod blob_rows;
mod by_name;
pub(crate) mod sharing;
#[cfg(test)]
pub mod tests;

use sqlx::AnyConnection;
use wcdn_proto::RemovalTarget;

use self::sharing::OwnedBlobUploadTimes;
use super::{
    list::prefix_upper_bound,
    log_change::Selector,
    parse_blob_id,
    served::{is_served_from_spool, pending_id},
    split_ids::any_parts,
};
use crate::{
    ROWS, Store, StoreError,
    db::{statement::Statement, states::with_states},
    publishing::blob_key::BlobKey,
    purge::bulk::model::FileScanCursor,
    vaults::{escape_like, model::VaultScope, normalize_nfc, restrict_to_scope},
};

/// Number of files examined per page, whether they match or not.
const FILES_PER_PAGE: u16 = 240;

/// A tag with more subjects than this is found by scanning vaults instead of the tag index.
const MAX_TAG_MATCHES_FOR_INDEX_SCAN: i64 = 50_000;

/// Selects the blobs `b` of versions `r` that edges serve from the spool, and uploaded split files, which keep their pending ID.
/// The upload time is -1 if another owner has the same bytes pending.
const SELECT_PENDING: &str = with_states!(concat!(
    "SELECT b.id, b.digest, b.cid, CASE WHEN EXISTS (SELECT 1 FROM blobs o WHERE o.cid <> '' \
     AND o.cid = b.cid AND o.owner <> b.owner AND LENGTH(o.spool || o.retained) > 0) \
     THEN -1 ELSE b.received_at_ms END \
     FROM versions r JOIN blobs b ON b.id = r.blob \
     WHERE ((b.is_split = 1 AND LENGTH(b.digest) > 0) OR ",
    is_served_from_spool!(),
    ")"
));

/// The conditions that join a version `r` to its own row `b`, and to its parts.
const OWN_ROW: &str = "b.id = r.blob";
const PART_ROWS: &str = "b.split_of = r.blob";

/// A file's ID and name, and 1 if the selector matches it.
type FileMatchRow = (String, Vec<u8>, i64);

impl Store {
    /// Returns the blobs of all versions of the matching files on the next page, and advances the cursor. A page may be empty
    /// before the cursor reaches [`FileScanCursor::End`].
    pub async fn next_page_of_selected_blobs(
        &self,
        selector: &Selector,
        cursor: &mut FileScanCursor,
    ) -> Result<OwnedBlobUploadTimes, StoreError> {
        let connection = &mut *self.begin_index_scan_snapshot().await?;
        let files;
        (files, *cursor) = match &*cursor {
            FileScanCursor::Start => (Vec::new(), initial_cursor(connection, selector).await?),
            FileScanCursor::Tagged { after } => {
                examine_tagged_files(connection, selector, after).await?
            }
            FileScanCursor::NextVault { after, only_tagged } => {
                (Vec::new(), next_vault(connection, selector, after, *only_tagged).await?)
            }
            FileScanCursor::InVault { id, from, only_tagged } => {
                let (files, from) = examine_vault_files(connection, selector, id, from).await?;
                let (id, only_tagged) = (id.clone(), *only_tagged);
                match from {
                    Some(from) => (files, FileScanCursor::InVault { id, from, only_tagged }),
                    None => (files, FileScanCursor::NextVault { after: id, only_tagged }),
                }
            }
            FileScanCursor::End => (Vec::new(), FileScanCursor::End),
        };
        let ids: Vec<String> = files.into_iter().filter(|it| it.2 == 1).map(|it| it.0).collect();
        let mut claims = OwnedBlobUploadTimes::new();
        for ids in ids.chunks(ROWS) {
            for join in content_joins(connection).await? {
                let select = contents_statement(connection, &selector.reach, ids, join);
                for (id, since) in
                    select.build_as::<(Vec<u8>, i64)>().fetch_all(&mut *connection).await?
                {
                    claims.insert(parse_blob_id(&id)?, since);
                }
            }
            let mut select = Statement::new(connection, SELECT_PENDING);
            select.push(" AND r.file IN ").list(ids.iter().cloned());
            claims.extend(pending_claims(connection, select).await?);
        }
        Ok(claims)
    }

    /// Returns the claim on a pending upload with this blob ID or CID, if a file that `selector` matches has it.
    pub async fn pending_matching_selector(
        &self,
        selector: &Selector,
        id: &RemovalTarget,
    ) -> Result<OwnedBlobUploadTimes, StoreError> {
        let connection = &mut *self.begin_index_scan_snapshot().await?;
        let (mut select, (start, end)) =
            (Statement::new(connection, SELECT_PENDING), BlobKey::key_range(&id.id().blob()));
        match id.cid() {
            Some(cid) => select.push(" AND b.cid <> '' AND b.cid = ").bind(cid.to_string()),
            None => select.push(" AND b.id >= ").bind(start).push(" AND b.id < ").bind(end),
        };
        select.push(
            " AND (SELECT 1 FROM files f JOIN vaults v ON v.id = f.vault WHERE f.id = r.file",
        );
        push_file_conditions(&mut select, selector);
        select.push(") = 1 LIMIT 1");
        pending_claims(connection, select).await
    }

    /// Counts the blobs that a purge of these files would remove.
    pub async fn count_selected_blobs(&self, selector: &Selector) -> Result<u64, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut total = 0;
        for join in content_joins(&mut readers).await? {
            let count = count_statement(&readers, selector, join).build_scalar::<i64>();
            total += crate::number(count.fetch_one(&mut *readers).await?);
        }
        Ok(total)
    }
}

/// Returns the joins that together find all blobs of a version. With `OR` in one join, the planners would use neither index.
async fn content_joins(connection: &mut AnyConnection) -> Result<Vec<&'static str>, StoreError> {
    Ok(if any_parts(connection).await? { vec![OWN_ROW, PART_ROWS] } else { vec![OWN_ROW] })
}

fn count_statement(
    connection: &AnyConnection,
    selector: &Selector,
    join: &'static str,
) -> Statement {
    let mut count = Statement::new(
        connection,
        "SELECT COUNT(DISTINCT substr(b.content, 1, 32)) FROM files f \
         JOIN versions r ON r.file = f.id JOIN blobs b ON ",
    );
    count
        .push(join)
        .push(" WHERE length(b.content) > 0 AND f.vault IN (SELECT v.id FROM vaults v WHERE 1 = 1");
    push_vault_conditions(&mut count, selector);
    count.push(")");
    exclude_linked_content(&mut count, &selector.reach);
    if let Some(tag) = &selector.tag {
        count.push(" AND f.id IN (SELECT subject FROM tagged WHERE tag = ").bind(tag.clone());
        count.push(
            " UNION SELECT g.id FROM tagged t JOIN files g ON g.vault = t.subject WHERE t.tag = ",
        );
        count.bind(tag.clone()).push(")");
    }
    push_name_conditions(&mut count, selector);
    count
}

/// Runs a statement that starts with [`SELECT_PENDING`].
async fn pending_claims(
    connection: &mut AnyConnection,
    select: Statement,
) -> Result<OwnedBlobUploadTimes, StoreError> {
    let rows: Vec<(Vec<u8>, Vec<u8>, String, i64)> =
        select.build_as().fetch_all(connection).await?;
    Ok(rows
        .iter()
        .filter_map(|(key, digest, cid, since)| {
            Some((pending_id(key, digest, cid)?.id().blob(), *since))
        })
        .collect())
}

/// Chooses the shorter scan: the subjects of the tag, or the files of the vaults.
async fn initial_cursor(
    connection: &mut AnyConnection,
    selector: &Selector,
) -> Result<FileScanCursor, StoreError> {
    let by_vault = FileScanCursor::NextVault { after: String::new(), only_tagged: false };
    let Some(tag) = &selector.tag else { return Ok(by_vault) };
    let mut files = Statement::new(
        connection,
        "SELECT CAST(COALESCE(SUM(v.files), 0) AS BIGINT) FROM vaults v WHERE 1 = 1",
    );
    push_vault_conditions(&mut files, selector);
    let files: i64 = files.build_scalar().fetch_one(&mut *connection).await?;
    let overflow: Option<String> = sqlx::query_scalar(
        "SELECT subject FROM tagged WHERE tag = $1 ORDER BY subject LIMIT 1 OFFSET $2",
    )
    .bind(tag)
    .bind(files.clamp(0, MAX_TAG_MATCHES_FOR_INDEX_SCAN))
    .fetch_optional(connection)
    .await?;
    Ok(if overflow.is_some() { by_vault } else { FileScanCursor::Tagged { after: String::new() } })
}

/// Examines the next files that have the tag themselves.
async fn examine_tagged_files(
    connection: &mut AnyConnection,
    selector: &Selector,
    after: &str,
) -> Result<(Vec<FileMatchRow>, FileScanCursor), StoreError> {
    let subjects: Vec<String> = sqlx::query_scalar(
        "SELECT subject FROM tagged WHERE tag = $1 AND subject > $2 ORDER BY subject LIMIT $3",
    )
    .bind(selector.tag.as_deref().unwrap_or_default())
    .bind(after)
    .bind(i64::from(FILES_PER_PAGE))
    .fetch_all(&mut *connection)
    .await?;
    let Some(after) = subjects.last().cloned() else {
        return Ok((
            Vec::new(),
            FileScanCursor::NextVault { after: String::new(), only_tagged: true },
        ));
    };
    let mut select = begin_file_match_statement(connection, selector);
    select.push("f.id IN ").list(subjects);
    Ok((select.build_as().fetch_all(connection).await?, FileScanCursor::Tagged { after }))
}

async fn next_vault(
    connection: &mut AnyConnection,
    selector: &Selector,
    after: &str,
    only_tagged: bool,
) -> Result<FileScanCursor, StoreError> {
    let mut select = Statement::new(connection, "SELECT v.id FROM vaults v WHERE v.id > ");
    select.bind(after.to_owned());
    push_vault_conditions(&mut select, selector);
    if let Some(tag) = selector.tag.as_ref().filter(|_| only_tagged) {
        select.push(" AND (SELECT 1 FROM tagged t WHERE t.subject = v.id AND t.tag = ");
        select.bind(tag.clone()).push(") = 1");
    }
    select.push(" ORDER BY v.id LIMIT 1");
    let id: Option<String> = select.build_scalar().fetch_optional(connection).await?;
    let from = selector.prefix.clone().unwrap_or_default().into_bytes();
    Ok(id.map_or(FileScanCursor::End, |id| FileScanCursor::InVault { id, from, only_tagged }))
}

/// Examines the next files of a vault. Also returns where the page after it starts, if there may be one.
async fn examine_vault_files(
    connection: &mut AnyConnection,
    selector: &Selector,
    vault: &str,
    from: &[u8],
) -> Result<(Vec<FileMatchRow>, Option<Vec<u8>>), StoreError> {
    let page = vault_files_page_statement(connection, selector, vault, from).build_as();
    let mut files: Vec<FileMatchRow> = page.fetch_all(&mut *connection).await?;
    let Some((_, last, _)) = files.get(usize::from(FILES_PER_PAGE) - 1).cloned() else {
        return Ok((files, None));
    };
    // Files in the trash can share a name, and the limit may have split them.
    let mut rest = begin_file_match_statement(connection, selector);
    rest.push("f.vault = ").bind(vault.to_owned()).push(" AND f.name = ").bind(last.clone());
    files.retain(|(_, name, _)| *name != last);
    files.extend(rest.build_as::<FileMatchRow>().fetch_all(connection).await?);
    Ok((files, Some([&last[..], &[0]].concat())))
}

fn vault_files_page_statement(
    connection: &AnyConnection,
    selector: &Selector,
    vault: &str,
    from: &[u8],
) -> Statement {
    let mut select = begin_file_match_statement(connection, selector);
    select.push("f.vault = ").bind(vault.to_owned()).push(" AND f.name >= ").bind(from.to_vec());
    if let Some(end) =
        selector.prefix.as_ref().and_then(|prefix| prefix_upper_bound(prefix.as_bytes()))
    {
        select.push(" AND f.name < ").bind(end);
    }
    select.push(" ORDER BY f.name LIMIT ").bind(i64::from(FILES_PER_PAGE));
    select
}

/// Starts a statement that returns [`FileMatchRow`] rows. The selector is a column, not a condition, so the cost of a page does not
/// depend on how many files match.
fn begin_file_match_statement(connection: &AnyConnection, selector: &Selector) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT f.id, f.name, (SELECT COUNT(*) FROM vaults v WHERE v.id = f.vault",
    );
    push_file_conditions(&mut select, selector);
    select.push(") FROM files f WHERE ");
    select
}

fn contents_statement(
    connection: &AnyConnection,
    scope: &VaultScope,
    files: &[String],
    join: &'static str,
) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT substr(b.content, 1, 32), b.received_at_ms FROM versions r JOIN blobs b ON ",
    );
    select.push(join).push(" WHERE length(b.content) > 0 AND r.file IN ");
    select.list(files.iter().cloned());
    exclude_linked_content(&mut select, scope);
    select
}

/// Adds the conditions on file `f` in vault `v`.
fn push_file_conditions(select: &mut Statement, selector: &Selector) {
    push_vault_conditions(select, selector);
    push_name_conditions(select, selector);
    if let Some(tag) = &selector.tag {
        select.push(
            " AND (SELECT COUNT(*) FROM tagged t WHERE t.subject IN (f.id, f.vault) AND t.tag = ",
        );
        select.bind(tag.clone()).push(") > 0");
    }
}

/// Adds the conditions on vault `v`.
fn push_vault_conditions(select: &mut Statement, selector: &Selector) {
    if let Some(vault) = &selector.vault {
        select.push(" AND (v.id = ").bind(vault.clone());
        // The name may be in composed or decomposed Unicode form.
        select.push(" OR v.name IN ").list([vault.clone(), normalize_nfc(vault)]).push(")");
    }
    if let Some(owner) = &selector.owner {
        select.push(" AND v.owner = ").bind(owner.clone());
    }
    restrict_to_scope(select, &selector.reach);
}

/// Adds the conditions on the name of file `f`.
fn push_name_conditions(select: &mut Statement, selector: &Selector) {
    if let Some(prefix) = &selector.prefix {
        select.push(" AND f.name >= ").bind(prefix.as_bytes().to_vec());
        if let Some(end) = prefix_upper_bound(prefix.as_bytes()) {
            select.push(" AND f.name < ").bind(end);
        }
    }
    if let Some(pattern) = &selector.pattern {
        select.push(" AND f.folded LIKE ").bind(glob_to_like(pattern)).push(" ESCAPE '\\'");
    }
}

/// Excludes content that was linked rather than uploaded, unless the caller is unrestricted. Anyone can link a patch of
/// another tenant's quilt, and edges purge a quilt as a whole.
fn exclude_linked_content(select: &mut Statement, scope: &VaultScope) {
    if *scope != VaultScope::All {
        select.push(" AND LENGTH(b.digest) > 0");
    }
}

/// Converts a glob to a `LIKE` pattern.
fn glob_to_like(pattern: &str) -> String {
    escape_like(&pattern.to_lowercase()).replace('*', "%").replace('?', "_")
}
