"""rclone, s5cmd, restic and DuckDB."""

import json

import pytest
from support import MIB, extended, fails, listing, read_tree, run, write_tree


# The second remote is the one that `wcdn keys s3` prints.
@pytest.mark.parametrize(
    "acls", [{}, {"ACL": "bucket-owner-full-control", "BUCKET_ACL": "private"}]
)
def test_rclone_syncs_checks_and_purges(alice, s3, tmp_path, acls):
    remote = acls | {
        "TYPE": "s3",
        "PROVIDER": "Other",
        "ENV_AUTH": "false",
        "ENDPOINT": alice.endpoint,
        "REGION": alice.region,
        "ACCESS_KEY_ID": alice.access_key,
        "SECRET_ACCESS_KEY": alice.secret,
    }
    env = {f"RCLONE_CONFIG_WCDN_{name}": value for name, value in remote.items()}

    def rclone(*arguments):
        # Retries would hide errors.
        return run("rclone", "--retries=1", "--low-level-retries=1", *arguments, env=env)

    source, copy = tmp_path / "source", tmp_path / "copy"
    files = write_tree(source, 2 * MIB)
    rclone("sync", source, "wcdn:rclone")
    rclone("check", source, "wcdn:rclone")
    assert listing(s3, "rclone").keys() == files.keys()

    # Neither remote marks its objects as private, so they follow the bucket.
    s3.put_bucket_acl(Bucket="rclone", ACL="public-read")

    # rclone updates a modification time by copying the object onto itself.
    (source / "a+b.txt").touch()
    (source / "empty").unlink()
    (source / "a/b/c/d").write_text("changed")
    rclone("sync", source, "wcdn:rclone")
    rclone("check", "--download", source, "wcdn:rclone")
    rclone("sync", "wcdn:rclone", copy)
    assert read_tree(copy) == read_tree(source)
    assert (copy / "a+b.txt").stat().st_mtime_ns == (source / "a+b.txt").stat().st_mtime_ns
    rclone("purge", "wcdn:rclone")
    with fails(404):
        s3.head_bucket(Bucket="rclone")


@pytest.mark.parametrize("file_count", [260, extended(600)])
def test_s5cmd_copies_with_its_default_256_workers(alice, tmp_path, file_count):
    bucket = alice.new_bucket(access="public")
    source, copy = tmp_path / "source", tmp_path / "copy"
    source.mkdir()
    for number in range(file_count):
        (source / f"{number}.txt").write_text(f"file {number}")
    s5cmd = ["s5cmd", "--endpoint-url", alice.endpoint]
    run(*s5cmd, "cp", f"{source}/", f"s3://{bucket}/", env=alice.env())
    run(*s5cmd, "cp", f"s3://{bucket}/*", f"{copy}/", env=alice.env())
    assert read_tree(copy) == read_tree(source)


def test_restic_backs_up_checks_and_restores(network, alice, tmp_path):
    bucket = alice.new_bucket(batchDelay=1, access="public")
    env = {"RESTIC_REPOSITORY": f"s3:{alice.endpoint}/{bucket}", "RESTIC_PASSWORD": "test"}
    source, restored = tmp_path / "source", tmp_path / "restored"
    files = write_tree(source, 3 * MIB)

    def restic(*arguments):
        return run("restic", "--no-cache", *arguments, env=alice.env() | env, cwd=source)

    restic("init")
    restic("backup", ".")
    # The remaining commands read from Walrus instead of the spool.
    network.wait_until_certified(bucket)
    assert "no errors were found" in restic("check", "--read-data")
    restic("restore", "latest", "--target", restored)
    assert read_tree(restored) == files
    assert not [key for key in listing(alice.s3, bucket) if key.startswith("locks/")]


def test_duckdb_writes_and_queries_parquet(alice, s3):
    s3.create_bucket(Bucket="lake", ACL="public-read")
    script = f"""
        LOAD httpfs;
        CREATE SECRET (
            TYPE s3, KEY_ID '{alice.access_key}', SECRET '{alice.secret}', REGION '{alice.region}',
            ENDPOINT '{alice.endpoint.removeprefix("http://")}', USE_SSL false
        );
        CREATE TABLE numbers AS SELECT n, n % 2 AS odd, md5(n::text) AS hash FROM range(50000) t(n);
        COPY numbers TO 's3://lake/numbers.parquet';
        COPY numbers TO 's3://lake/by parity' (FORMAT parquet, PARTITION_BY odd);
        SELECT
            (SELECT sum(n)::bigint FROM 's3://lake/numbers.parquet') AS total,
            (SELECT count(*) FROM 's3://lake/by parity/*/*.parquet' WHERE odd = 1) AS odd;
    """
    # conda-forge builds httpfs from source, so the extension has no signature from DuckDB.
    output = run("duckdb", "-unsigned", "-bail", "-jsonlines", "-c", script, env=alice.env())
    assert json.loads(output.splitlines()[-1]) == {"total": sum(range(50000)), "odd": 25000}
    assert len(listing(s3, "lake")) == 3
