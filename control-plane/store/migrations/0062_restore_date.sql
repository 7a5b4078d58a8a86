-- The lower bound for the Last-Modified date of every file name, in Unix seconds. Each new log epoch sets it.
ALTER TABLE checkpoint ADD COLUMN min_modified_s BIGINT NOT NULL DEFAULT 0;
