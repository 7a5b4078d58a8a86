//! A migrated SQLite database that tests copy, because running the migrations takes longer than most tests.

use std::{env, fs, path::PathBuf};

use wcdn_store::Location;

/// Returns the path of a database that has the current schema and no rows. All processes of one test binary share it.
pub(crate) async fn sqlite_template() -> PathBuf {
    let binary = env::current_exe().expect("the test binary has a path");
    let template = binary.with_extension("db");
    let modified = |path| fs::metadata(path).and_then(|file| file.modified()).ok();
    if modified(&template) <= modified(&binary) {
        // The rename is atomic, so processes that get here together do not see an incomplete template.
        let target = binary.parent().expect("the test binary is in a directory");
        let directory = tempfile::tempdir_in(target).expect("the directory is writable");
        let file = directory.path().join("template.db");
        let pools = Location::File(file.clone()).open().await.expect("the migrations run");
        // Closing the last connection moves the write-ahead log into the file.
        pools.close().await;
        assert!(!file.with_extension("db-wal").exists(), "the template is incomplete");
        fs::rename(file, &template).expect("the directory is writable");
    }
    template
}
