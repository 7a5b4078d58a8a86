-- An S3 listing checks the state of each object only if its bucket has an expired blob.
CREATE INDEX blobs_expired_by_vault ON blobs (vault) WHERE state = 5;
