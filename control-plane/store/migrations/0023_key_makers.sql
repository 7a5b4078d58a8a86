-- Who ends a key is told of all that came of it, one maker after the other.
CREATE INDEX api_keys_created_by ON api_keys (created_by);
