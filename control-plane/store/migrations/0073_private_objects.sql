-- The versions that have the S3 ACL `private`. A vault cannot become public while it has one.
CREATE INDEX versions_private ON versions (file) WHERE s3_details LIKE '%"is_private":true%';
