-- The status of each control plane's background jobs, as JSON. Each process refreshes its own row.
CREATE TABLE job_reports (
    process TEXT PRIMARY KEY,
    report TEXT NOT NULL,
    seen_at_ms BIGINT NOT NULL
);
