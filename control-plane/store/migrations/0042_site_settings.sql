-- The domain that the site's other host names redirect to. It applies only while it is verified for the site.
ALTER TABLE sites ADD COLUMN primary_domain TEXT NOT NULL DEFAULT '';
ALTER TABLE sites ADD COLUMN force_https BIGINT NOT NULL DEFAULT 0;
