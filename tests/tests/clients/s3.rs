//! The S3 API with third-party clients. The tests are in `clients/s3`, and each file starts its own `wcdn-dev`.

use std::{
    env,
    fs::{self, Permissions},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    process::Command,
};

use wcdn_tests::{program::program, tools::tool};

use crate::desk::script;

/// Enables loopback, adds the host names for virtual-host style, and runs the arguments.
const SETUP: &str = r#"ip link set lo up && mount --bind hosts /etc/hosts && exec "$@""#;

/// Runs the selected pytest cases in a network namespace that has only loopback, because S3 clients can contact cloud metadata addresses.
fn pytest(selection: &[&str]) {
    let home = tempfile::tempdir().unwrap();
    // PostgreSQL runs as another user if the tests run as root.
    fs::set_permissions(&home, Permissions::from_mode(0o711)).unwrap();
    let path = format!(
        "{}:{}:{}:/usr/sbin:/sbin",
        program("wcdn-dev").parent().unwrap().display(),
        tool("s3-clients/bin").display(),
        env::var("PATH").unwrap()
    );
    let mut command = Command::new("timeout");
    command.args(["--kill-after", "10", "600", "unshare"]);
    if fs::metadata(&home).unwrap().uid() != 0 {
        command.args(["--map-current-user", "--keep-caps"]);
    }
    command.args(["--net", "--pid", "--fork", "--kill-child", "--mount-proc"]);
    command.args(["sh", "-c", SETUP, "sh"]).arg(tool("aws/bin/python"));
    command.args(["-B", "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider"]);
    command.args(selection);
    command.current_dir(script("s3")).env_clear();
    command.env("PATH", path).env("HOME", home.path()).env("TMPDIR", home.path());
    let output = command.output().unwrap();
    let (stdout, stderr) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{}\n{stdout}{stderr}", output.status);
}

/// Defines one test for each pytest file.
macro_rules! files {
    ($($test:ident: $file:literal,)*) => {$(
        #[test]
        #[ignore = "needs Linux namespaces"]
        fn $test() {
            pytest(&["-m", "not extended", $file]);
        }
    )*};
}

files! {
    boto3_and_aws_cli_work_over_http_and_tls: "test_aws.py",
    rclone_restic_and_duckdb_work: "test_tools.py",
    tenants_scopes_and_quotas_are_enforced: "test_access.py",
    objects_are_durable_batched_and_served_by_edges: "test_storage.py",
    control_planes_share_postgres_and_a_spool_directory: "test_replicas.py",
    bad_and_unsupported_requests_change_nothing: "test_requests.py",
    public_buckets_lifecycle_rules_and_tags_work: "test_origin.py",
    edges_serve_uploads_before_certification: "test_pending.py",
}

#[test]
#[ignore = "needs Linux namespaces"]
fn extended_s3_works_with_more_clients_files_and_transports() {
    pytest(&["-m", "extended"]);
}
