-- When any control plane last rejected an upload for lack of spool space. At most one row.
CREATE TABLE upload_rejections (
    one BIGINT PRIMARY KEY,
    last_at_ms BIGINT NOT NULL
);
