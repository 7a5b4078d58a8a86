-- 1 if the file's URL was purged while another deploy was live. The site then serves it only while this deploy is live.
ALTER TABLE deploy_files ADD COLUMN purged BIGINT NOT NULL DEFAULT 0;
