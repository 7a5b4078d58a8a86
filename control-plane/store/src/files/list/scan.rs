//! Finds the files of one page with a bounded amount of work.
//!
//! Vault, owner, prefix and trash select a range of an index that is already in list order. Name, tag and content do not. For
//! those, a short scan of the range finds common matches, and the filter's own index finds rare ones. If neither completes the
//! page, a longer scan ends with the position at which the next page resumes. Expiry is found only by these scans.

use sqlx::{AnyConnection, Connection as _, Executor as _};
use wcdn_proto::ContentId;

use super::{FileQuery, ListPosition, order_by_clause, prefix_upper_bound};
use crate::{
    StoreError, Tx,
    db::statement::Statement,
    publishing::content_id_upper_bound,
    vaults::{AND_HOSTS_NO_SITE, like_contains_pattern, model::VaultScope, restrict_to_scope},
};

/// Numbers of rows that one call may read.
#[derive(Debug, Clone, Copy)]
pub(super) struct RowBudget {
    pub(super) short_scan: u32,
    pub(super) long_scan: u32,
    /// Matches of a tag or a content ID that are fetched and sorted.
    pub(super) lookup: u32,
}

pub(super) const DEFAULT_ROW_BUDGET: RowBudget =
    RowBudget { short_scan: 2_000, long_scan: 100_000, lookup: 10_000 };

/// The columns that filters and the sort order use.
const FILTER_COLUMNS: &str =
    "SELECT f.id, f.vault, f.name, f.folded, f.tags, f.current, f.trashed_at_ms FROM ";

/// Settings for a search in the trigram index, which cannot be limited in rows.
const TRIGRAM_SETTINGS: &str =
    "SET LOCAL enable_bitmapscan = on; SET LOCAL statement_timeout = '300ms'";

/// A query in progress.
#[derive(Debug)]
pub(super) struct FileScan<'a> {
    pub(super) query: &'a FileQuery,
    pub(super) budget: RowBudget,
    /// Files up to this one were already returned or rejected.
    pub(super) after: ListPosition,
    /// Number of files that are still wanted.
    pub(super) remaining: u32,
}

/// Where candidate files come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CandidateSource {
    /// This many of the next files in list order.
    Range(u32),
    Ids,
    Content,
    Tag,
    Trigrams,
}

impl FileScan<'_> {
    /// Returns the IDs of the next files, and the last file that was read if the budget ended the scan.
    pub(super) async fn run(
        mut self,
        tx: &mut Tx,
    ) -> Result<(Vec<String>, Option<ListPosition>), StoreError> {
        let (FileQuery { text, tag, content, ids, .. }, mut found) = (self.query, Vec::new());
        let by_expiry = self.query.ends_before_epoch.is_some();
        // The expiry filter also reads a version and a blob for each file.
        let long_scan = self.budget.long_scan.div_ceil(if by_expiry { 4 } else { 1 });
        let is_complete = if !ids.is_empty() {
            self.collect_matches(tx, CandidateSource::Ids, &mut found).await?;
            true
        } else if text.is_empty() && tag.is_empty() && content.is_none() && !by_expiry {
            self.collect_matches(tx, CandidateSource::Range(self.remaining), &mut found).await?;
            true
        } else {
            (content.is_some()
                && self.fill_from_filter_index(tx, CandidateSource::Content, &mut found).await?)
                || self.scan_rows(tx, self.budget.short_scan, &mut found).await?
                || (!tag.is_empty()
                    && self.fill_from_filter_index(tx, CandidateSource::Tag, &mut found).await?)
                || self.fill_from_trigram_index(tx, &mut found).await?
                || self.scan_rows(tx, long_scan, &mut found).await?
        };
        Ok((found, (!is_complete).then_some(self.after)))
    }

    async fn collect_matches(
        &mut self,
        connection: &mut AnyConnection,
        source: CandidateSource,
        found: &mut Vec<String>,
    ) -> Result<(), sqlx::Error> {
        let ids: Vec<String> =
            self.select_matches(connection, source).build_scalar().fetch_all(connection).await?;
        self.remaining =
            self.remaining.saturating_sub(u32::try_from(ids.len()).unwrap_or(u32::MAX));
        found.extend(ids);
        Ok(())
    }

    /// Reads the next `rows` files. Returns true if that fills the page or reaches the end of the list.
    async fn scan_rows(
        &mut self,
        tx: &mut Tx,
        rows: u32,
        found: &mut Vec<String>,
    ) -> Result<bool, StoreError> {
        self.collect_matches(tx, CandidateSource::Range(rows), found).await?;
        if self.remaining == 0 {
            return Ok(true);
        }
        // The position goes into a page token, so it must be a file that the caller may list.
        let mut select = Statement::new(tx, "SELECT f.vault, f.name, f.id FROM (");
        self.select_range(&mut select, tx, rows);
        select.push(") f LIMIT 1 OFFSET ").bind(i64::from(rows) - 1);
        let last = select.build_as().fetch_optional(&mut **tx).await?;
        let Some((vault, name, id)) = last else { return Ok(true) };
        self.after = ListPosition { vault, name, id };
        Ok(false)
    }

    /// Completes the page from the index of tags or contents. Returns false if that index has too many matches.
    async fn fill_from_filter_index(
        &mut self,
        tx: &mut Tx,
        source: CandidateSource,
        found: &mut Vec<String>,
    ) -> Result<bool, StoreError> {
        let mut count = Statement::new(tx, "SELECT COUNT(*) FROM (");
        self.select_candidates(&mut count, source);
        count.push(") c");
        let count: i64 = count.build_scalar().fetch_one(&mut **tx).await?;
        if count > i64::from(self.budget.lookup) {
            return Ok(false);
        }
        self.collect_matches(tx, source, found).await?;
        Ok(true)
    }

    /// Completes the page from the trigram index. Returns false if there is none, if it cannot narrow the search, or on a timeout.
    async fn fill_from_trigram_index(
        &mut self,
        tx: &mut Tx,
        found: &mut Vec<String>,
    ) -> Result<bool, StoreError> {
        const QUERY_CANCELED: &str = "57014";
        const INDEX: &str =
            "SELECT 1 FROM pg_index WHERE indexrelid = to_regclass('files_search') AND indisvalid";
        let mut words = self.query.text.split(|c: char| !c.is_alphanumeric());
        if tx.backend_name() == "SQLite"
            || !words.any(|word| word.chars().count() >= 3)
            || tx.fetch_optional(INDEX).await?.is_none()
        {
            return Ok(false);
        }
        let mut savepoint = tx.begin().await?;
        savepoint.execute(TRIGRAM_SETTINGS).await?;
        let result = self.collect_matches(&mut savepoint, CandidateSource::Trigrams, found).await;
        savepoint.rollback().await?;
        match result {
            Err(sqlx::Error::Database(error))
                if error.code().as_deref() == Some(QUERY_CANCELED) =>
            {
                Ok(false)
            }
            result => Ok(result.map(|()| true)?),
        }
    }

    /// Selects the IDs of the next files from `source` that pass every filter.
    pub(super) fn select_matches(
        &self,
        connection: &AnyConnection,
        source: CandidateSource,
    ) -> Statement {
        let FileQuery { text, tag, content, .. } = self.query;
        let mut select = Statement::new(connection, "SELECT f.id FROM (");
        if let CandidateSource::Range(rows) = source {
            self.select_range(&mut select, connection, rows);
            select.push(") f WHERE 1 = 1");
        } else {
            // The inner LIMIT or OFFSET keeps the planner from walking the files in list order instead.
            if source == CandidateSource::Trigrams {
                select
                    .push(FILTER_COLUMNS)
                    .push("files f WHERE f.folded LIKE ")
                    .bind(like_contains_pattern(text));
                select.push(" OFFSET 0");
            } else {
                select.push(FILTER_COLUMNS).push("(SELECT DISTINCT c.id FROM (");
                self.select_candidates(&mut select, source);
                select.push(") c) c CROSS JOIN files f WHERE f.id = c.id LIMIT ").bind(i64::MAX);
            }
            select.push(") f WHERE ");
            self.push_bounds(&mut select);
        }
        if !text.is_empty() {
            select
                .push(" AND f.folded LIKE ")
                .bind(like_contains_pattern(text))
                .push(" ESCAPE '\\'");
        }
        if tag.contains('\n') {
            select.push(" AND 1 = 0");
        } else if !tag.is_empty() {
            // A row has its tags one per line. SQLite's LIKE would ignore case.
            select.push(" AND LENGTH(REPLACE('\n' || f.tags || '\n', ").bind(format!("\n{tag}\n"));
            select.push(", '')) < LENGTH(f.tags) + 2");
        }
        if let Some(content) = content {
            select.push(" AND (SELECT 1 FROM versions r CROSS JOIN blobs b WHERE r.file = f.id AND b.id = r.blob");
            select.push(" AND (");
            push_content_condition(&mut select, "b.content", content);
            select.push(" OR (b.is_split = 1 AND (SELECT 1 FROM blobs p WHERE p.split_of = b.id");
            select.push(" AND p.content = ").bind(content.to_vec()).push(" LIMIT 1) = 1)");
            select.push(" OR (SELECT 1 FROM former_patches m WHERE m.blob = b.id AND ");
            push_content_condition(&mut select, "m.patch", content);
            select.push(" LIMIT 1) = 1) LIMIT 1) IS NOT NULL");
        }
        if let Some(epoch) = self.query.ends_before_epoch {
            select.push(
                " AND (SELECT NULLIF(b.end_epoch, 0) FROM versions r CROSS JOIN blobs b \
                 WHERE r.file = f.id AND r.number = f.current AND b.id = r.blob) < ",
            );
            select.bind(i64::from(epoch));
        }
        select.push(order_by_clause(self.query)).push(" LIMIT ").bind(i64::from(self.remaining));
        select
    }

    /// Selects the IDs that an index has for a filter, up to one more than the budget.
    fn select_candidates(&self, select: &mut Statement, source: CandidateSource) {
        let FileQuery { tag, content, ids, .. } = self.query;
        match (source, content) {
            (CandidateSource::Tag, _) => {
                select.push("SELECT subject AS id FROM tagged WHERE tag = ").bind(tag.clone());
            }
            (CandidateSource::Content, Some(content)) => {
                select.push(
                    "SELECT r.file AS id FROM blobs b CROSS JOIN versions r \
                     WHERE r.blob = COALESCE(b.split_of, b.id) AND ",
                );
                push_content_condition(select, "b.content", content);
                select.push(" UNION ALL SELECT r.file FROM former_patches m CROSS JOIN versions r");
                select.push(" WHERE r.blob = m.blob AND ");
                push_content_condition(select, "m.patch", content);
            }
            _ => {
                select
                    .push("SELECT id FROM files WHERE id IN ")
                    .list(ids.iter().map(ToString::to_string));
                return;
            }
        }
        select.push(" LIMIT ").bind(i64::from(self.budget.lookup) + 1);
    }

    /// Selects the next `rows` files in list order, without reading any file that is outside the range.
    pub(super) fn select_range(
        &self,
        select: &mut Statement,
        connection: &AnyConnection,
        rows: u32,
    ) {
        let FileQuery { vault, prefix, trashed, .. } = self.query;
        let (first_vault, first_name) = self.lower_bound();
        select.push(FILTER_COLUMNS);
        if vault.is_some() || (self.includes_all_vaults() && prefix.is_empty()) {
            select.push("files f WHERE ");
            self.push_bounds(select);
            select.push(order_by_clause(self.query)).push(" LIMIT ").bind(i64::from(rows));
            return;
        }
        // The index is ordered by vault first, so each vault has a range of its own.
        let is_sqlite = connection.backend_name() == "SQLite";
        select.push(if is_sqlite { "vaults v CROSS JOIN files f WHERE v.id IN (" } else { "(" });
        select.push("SELECT v.id FROM vaults v WHERE v.id >= ").bind(first_vault.clone());
        self.restrict_vaults(select);
        if is_sqlite {
            select.push(") AND ");
        } else {
            select
                .push(" ORDER BY v.id) v CROSS JOIN LATERAL (")
                .push(FILTER_COLUMNS)
                .push("files f WHERE ");
        }
        self.push_common_bounds(select);
        select.push(" AND f.vault = v.id AND f.name >= CASE WHEN v.id = ").bind(first_vault);
        select.push(" THEN ").bind(first_name).push(" ELSE ").bind(prefix.as_bytes().to_vec());
        select.push(if is_sqlite { " END ORDER BY v.id, f.name" } else { " END ORDER BY f.name" });
        select.push(if *trashed { ", f.id LIMIT " } else { " LIMIT " }).bind(i64::from(rows));
        if !is_sqlite {
            // A lateral join is a nested loop, which keeps both orders. Another ORDER BY could make it read every vault first.
            select.push(") f LIMIT ").bind(i64::from(rows));
        }
    }

    /// Adds the conditions for vault, owner, prefix, trash and position.
    fn push_bounds(&self, select: &mut Statement) {
        let FileQuery { vault, prefix, exclude_sites, .. } = self.query;
        let (first_vault, first_name) = self.lower_bound();
        self.push_common_bounds(select);
        if vault.is_some() {
            select.push(" AND f.vault = ");
            if *exclude_sites {
                // As part of the index key, this keeps SQLite from reading a site's files only to reject each one.
                select.push("(SELECT v.id FROM vaults v WHERE v.id = ").bind(first_vault);
                select.push(AND_HOSTS_NO_SITE).push(")");
            } else {
                select.bind(first_vault);
            }
            select.push(" AND f.name >= ").bind(first_name);
        } else {
            select
                .push(" AND (f.vault, f.name) >= (")
                .bind(first_vault)
                .push(", ")
                .bind(first_name);
            select.push(")");
            if !prefix.is_empty() {
                select.push(" AND f.name >= ").bind(prefix.as_bytes().to_vec());
            }
        }
        if !self.includes_all_vaults() {
            select.push(" AND (SELECT 1 FROM vaults v WHERE v.id = ");
            match vault {
                Some(vault) => select.bind(vault.to_string()),
                None => select.push("f.vault"),
            };
            self.restrict_vaults(select);
            select.push(") IS NOT NULL");
        }
    }

    fn includes_all_vaults(&self) -> bool {
        self.query.scope == VaultScope::All && !self.query.exclude_sites
    }

    /// Adds the conditions on the vault `v`.
    fn restrict_vaults(&self, select: &mut Statement) {
        restrict_to_scope(select, &self.query.scope);
        if self.query.exclude_sites {
            select.push(AND_HOSTS_NO_SITE);
        }
    }

    /// Adds the conditions that are the same in every vault.
    fn push_common_bounds(&self, select: &mut Statement) {
        let ListPosition { name, id, .. } = &self.after;
        if self.query.trashed {
            // Several files in the trash can have the same name.
            select.push("f.trashed_at_ms > 0 AND NOT (f.vault = ").bind(self.lower_bound().0);
            select.push(" AND f.name = ").bind(name.clone());
            select.push(" AND f.id <= ").bind(id.clone()).push(")");
        } else {
            select.push("f.trashed_at_ms = 0");
        }
        if let Some(end) = prefix_upper_bound(self.query.prefix.as_bytes()) {
            select.push(" AND f.name < ").bind(end);
        }
    }

    /// Returns the first vault and name that can match. It is one bound, because SQLite seeks to only one of several.
    fn lower_bound(&self) -> (String, Vec<u8>) {
        let FileQuery { vault, prefix, trashed, .. } = self.query;
        let mut name = self.after.name.clone();
        if !trashed {
            name.push(0);
        }
        let vault = vault.as_ref().map_or_else(|| self.after.vault.clone(), ToString::to_string);
        (vault, name.max(prefix.as_bytes().to_vec()))
    }
}

/// Adds the condition that `column` is this content. The ID of a quilt matches all of its files.
fn push_content_condition(select: &mut Statement, column: &'static str, content: &ContentId) {
    match content {
        ContentId::Patch(_) => select.push(column).push(" = ").bind(content.to_vec()),
        ContentId::Blob(blob) => {
            select.push(column).push(" >= ").bind(content.to_vec());
            select.push(" AND ").push(column).push(" < ").bind(content_id_upper_bound(blob))
        }
    };
}
