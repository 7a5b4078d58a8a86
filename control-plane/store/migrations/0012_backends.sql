-- The Tusky endpoint that stores the files of a vault; empty for publishers of Walrus.
ALTER TABLE vaults ADD COLUMN backend TEXT NOT NULL DEFAULT '';

-- What bytes are there before Walrus has them: the endpoint, a space, and the id of the file. Empty if nothing was sent.
ALTER TABLE blobs ADD COLUMN remote TEXT NOT NULL DEFAULT '';
