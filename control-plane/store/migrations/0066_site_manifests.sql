-- Encoded manifests of live deploys. A row is used only while its `revision` and `sources` match the other tables.
CREATE TABLE site_manifests (
    -- The deploy's ID, or the whole ID of a fallback manifest.
    id TEXT NOT NULL,
    revision TEXT NOT NULL,
    -- The deploys whose assets a fallback manifest lists.
    sources TEXT NOT NULL,
    -- Empty if the manifest is built for each request.
    gzip BLOB NOT NULL,
    PRIMARY KEY (id, revision)
);

-- Each manifest's revision depends on whether its site has had an instant deploy.
CREATE INDEX deploys_instant ON deploys (vault, number) WHERE instant = 1;
