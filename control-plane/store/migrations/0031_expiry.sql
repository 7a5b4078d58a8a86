-- Lets renewal and expiry warnings read the blobs of one end epoch page by page.
CREATE INDEX blobs_expiry ON blobs (end_epoch, content) WHERE state = 3;

-- The result of the latest expiry check, for the control plane that evaluates alerts. It has at most one row.
CREATE TABLE expiry_counts (
    one BIGINT PRIMARY KEY,
    files_expiring BIGINT NOT NULL,
    renewals_overdue BIGINT NOT NULL
);
