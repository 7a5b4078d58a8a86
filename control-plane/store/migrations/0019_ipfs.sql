-- What is withheld of IPFS is so by an id that follows from its CID. This is the CID; empty for content of Walrus.
ALTER TABLE blocks ADD COLUMN cid TEXT NOT NULL DEFAULT '';
