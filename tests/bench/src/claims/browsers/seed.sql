-- Adds a certified file to the only vault for each row of the temporary table `seed`.
INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, received_at_ms, next_at_ms, attempts, asked,
  problem, content, publisher, object, end_epoch, cost_frost, certified_at_ms, served, vault)
SELECT blob, size, blob, (SELECT owner FROM vaults), 'image/webp', 3, '', 53, 0, 1, 0, 0, '',
  '', blob, 'bench', '', 1000000, 0, 1, '', (SELECT id FROM vaults) FROM seed;

INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, changed_at_ms, trashed_at_ms, revision, s3_size)
SELECT printf('fil_%024d', rowid), (SELECT id FROM vaults), CAST(name AS BLOB), name, '', '{}', 1, 1, 1, 1, 0, 1, size FROM seed;

INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by, served_at_ms)
SELECT printf('fil_%024d', rowid), 1, blob, 'image/webp', 1, 'bench', 1 FROM seed;

UPDATE vaults SET files = (SELECT COUNT(*) FROM seed), bytes = (SELECT SUM(size) FROM seed);
