//! Fills a PostgreSQL store with generated files, for benchmarks and query-plan tests.

use std::ops::RangeInclusive;

use sqlx::{AssertSqlSafe, Executor as _};

use crate::{Store, StoreError};

/// The end epoch of the blobs of [`Store::seed_files`]. It is far away, so no background job acts on them.
pub const SEEDED_END_EPOCH: u32 = 1_000_000;

/// Drops the indexes of the file tables and remembers their definitions: building an index is faster than inserting into it.
const DROP_INDEXES: &str = "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0; \
    SET LOCAL maintenance_work_mem = '1GB'; \
    LOCK TABLE files, versions, blobs, tagged; \
    CREATE TEMPORARY TABLE seed_indexes ON COMMIT DROP AS SELECT \
      COALESCE('ALTER TABLE ' || CAST(indrelid AS regclass) || ' DROP CONSTRAINT ' || conname, \
        'DROP INDEX ' || CAST(indexrelid AS regclass)) AS dropping, \
      COALESCE('ALTER TABLE ' || CAST(indrelid AS regclass) || ' ADD ' || pg_get_constraintdef(c.oid), \
        pg_get_indexdef(indexrelid)) AS creating \
      FROM pg_index LEFT JOIN pg_constraint c ON conindid = indexrelid \
      WHERE indrelid = ANY (CAST('{files,versions,blobs,tagged}' AS regclass[])); \
    DO $$ DECLARE s TEXT; BEGIN \
      FOREACH s IN ARRAY ARRAY(SELECT dropping FROM seed_indexes) LOOP EXECUTE s; END LOOP; END $$";

const CREATE_INDEXES: &str = "DO $$ DECLARE s TEXT; BEGIN \
      FOR s IN SELECT creating FROM seed_indexes LOOP EXECUTE s; END LOOP; END $$";

impl Store {
    /// Adds `count` certified files, a multiple of 5,000, each with a blob of its own.
    ///
    /// The vault `bulk` gets the first fifth and `large` the next two fifths. The rest go to `tenant-0` to `tenant-99`. Every vault
    /// renews, and its owner has the same name. Names look like `0012/0012345.png`. One file in 10 is tagged `common`, and one in
    /// 50 is in the trash. Whatever the count, 200 files are tagged `rare` and have `needle` in their name.
    pub async fn seed_files(&self, count: u32) -> Result<(), StoreError> {
        self.seed_expiring_files(count, SEEDED_END_EPOCH..=SEEDED_END_EPOCH, 53).await
    }

    /// Like [`Self::seed_files`], but spreads each vault's blobs evenly over `end_epochs`. They renew for `term` epochs.
    pub async fn seed_expiring_files(
        &self,
        count: u32,
        end_epochs: RangeInclusive<u32>,
        term: u32,
    ) -> Result<(), StoreError> {
        let first_end = *end_epochs.start();
        let cohorts = end_epochs.count();
        let (fifth, small, rare) = (count / 5, count / 250, count / 200);
        let statements = format!(
            "{DROP_INDEXES}; \
             INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
               created_at_ms, created_by, revision, files, bytes) \
             SELECT 'vlt_' || lpad(CAST(n AS TEXT), 24, '0'), name, name, name, '', 0, 1, 0, 0, 1, 'seed', 1, files, files \
             FROM (SELECT 0, 'bulk', {fifth} UNION ALL SELECT 1, 'large', 2 * {fifth} UNION ALL \
               SELECT n + 2, 'tenant-' || n, {small} FROM generate_series(0, 99) n) v (n, name, files); \
             CREATE TEMPORARY VIEW seed AS SELECT i, 'fil_' || lpad(CAST(i AS TEXT), 24, '0') AS id, \
               'vlt_' || lpad(CAST(CASE WHEN i < {fifth} THEN 0 WHEN i < 3 * {fifth} THEN 1 \
                 ELSE 2 + (i - 3 * {fifth}) / {small} END AS TEXT), 24, '0') AS vault, \
               CASE WHEN i < {fifth} THEN 'bulk' WHEN i < 3 * {fifth} THEN 'large' \
                 ELSE 'tenant-' || (i - 3 * {fifth}) / {small} END AS owner, \
               lpad(CAST(i / 1000 AS TEXT), 4, '0') || '/' || lpad(CAST(i AS TEXT), 7, '0') \
                 || CASE WHEN i % {rare} = 3 THEN '-needle.png' ELSE '.png' END AS name, \
               CASE WHEN i % {rare} = 3 THEN 'rare' WHEN i % 10 = 1 THEN 'common' ELSE '' END AS tag, \
               sha256(int4send(i)) AS hash FROM (SELECT generate_series(0, {count} - 1) AS i) n; \
             INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
               changed_at_ms, trashed_at_ms, revision) \
             SELECT id, vault, convert_to(name, 'UTF8'), name, tag, '{{}}', 1, 1, 1, 1, \
               CASE WHEN i % 50 = 49 THEN CAST(EXTRACT(EPOCH FROM now()) * 1000 AS BIGINT) ELSE 0 END, 1 FROM seed; \
             INSERT INTO tagged (tag, subject) SELECT tag, id FROM seed WHERE tag <> ''; \
             INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
             SELECT id, 1, hash, 'image/png', 1, 'seed' FROM seed; \
             INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
               received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
               cost_frost, certified_at_ms, served) \
             SELECT hash, 1, hash, owner, 'image/png', 3, '', {term}, 0, 1, 0, 0, '', '', hash, 'seed', '', \
               {first_end} + i % {cohorts}, 0, 1, '' FROM (SELECT i, hash, owner FROM seed OFFSET 0) s; \
             DROP VIEW seed; {CREATE_INDEXES}"
        );
        let mut tx = self.write().await?;
        tx.execute(sqlx::raw_sql(AssertSqlSafe(statements))).await?;
        tx.commit().await?;
        // Otherwise autovacuum and the checkpointer would do this during a measurement.
        let mut connection = self.writer.acquire().await?;
        // It must not return to the pool without its timeouts.
        connection.close_on_drop();
        for statement in [
            "SET statement_timeout = 0; SET lock_timeout = 0",
            "VACUUM ANALYZE vaults, files, versions, blobs, tagged",
            "CHECKPOINT",
        ] {
            connection.execute(statement).await?;
        }
        Ok(())
    }
}
