-- Purges and deletions that take more than one log transaction. The transaction of the last batch deletes the row.
CREATE TABLE bulk_jobs (
    -- The ID under which the last batch is committed.
    id TEXT PRIMARY KEY,
    asked_by TEXT NOT NULL,
    -- Identifies a repeated request, which joins the job.
    subject TEXT NOT NULL,
    -- The task and its progress, as JSON.
    state TEXT NOT NULL,
    -- Blob IDs that are not in the log yet, concatenated.
    blobs BLOB NOT NULL,
    -- The lease. After it expires, any control plane resumes the job.
    holder TEXT NOT NULL,
    until_ms BIGINT NOT NULL
);
CREATE UNIQUE INDEX bulk_jobs_subject ON bulk_jobs (asked_by, subject);
