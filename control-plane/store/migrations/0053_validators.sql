-- The ETag and Last-Modified headers that edges send for named and site URLs.

-- 1 if the ETag has the ID that the upload had while it was pending. Otherwise it has the content ID.
ALTER TABLE versions ADD COLUMN etag_from_upload BIGINT NOT NULL DEFAULT 0;
-- The former content ID that the ETag keeps after a repack.
ALTER TABLE versions ADD COLUMN etag_id BLOB;
-- 1 if the ETag includes a hash of the media type and the headers.
ALTER TABLE versions ADD COLUMN etag_has_headers BIGINT NOT NULL DEFAULT 0;

-- Lower bounds for Last-Modified, in Unix seconds. The date is otherwise changed_at_ms or deployed_at_ms.
ALTER TABLE files ADD COLUMN min_modified_s BIGINT NOT NULL DEFAULT 0;
ALTER TABLE sites ADD COLUMN min_modified_s BIGINT NOT NULL DEFAULT 0;

-- The last dates of file names and host names that were released recently, by their lookup keys.
CREATE TABLE released_names (
    name_key BLOB PRIMARY KEY,
    modified_s BIGINT NOT NULL
);
CREATE INDEX released_names_modified ON released_names (modified_s);
