//! Fresh stores for tests, on both databases.

#[path = "testing/postgres_template.rs"]
mod postgres_template;
#[path = "testing/sqlite_template.rs"]
mod sqlite_template;

use std::{collections::BTreeMap, fs, path::PathBuf};

use tempfile::TempDir;
use wcdn_config as config;
use wcdn_proto::{BlobId, pb::edge::v1::OriginPool};
use wcdn_store::{
    Location, Store,
    audit::author::Author,
    files::model::{FileId, FileName, NewVersion, ReceivedBlob},
    vaults::model::{Vault, VaultAccessPolicy, VaultId, VaultSettings},
};

use self::postgres_template::{MIGRATED, copy_database};

/// PostgreSQL's own template, which has no tables.
const EMPTY: &str = "template1";

/// Where a store is, and a folder beside it.
pub(crate) struct TestStore {
    pub(crate) folder: TempDir,
    pub(crate) location: Location,
}

/// What a test needs a store on.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Backend {
    Sqlite,
    Postgres,
}

/// Runs a test of this name, which takes an [`Backend`], on both databases.
macro_rules! on_both {
    ($($test:ident),* $(,)?) => {$(
        mod $test {
            #[tokio::test]
            async fn sqlite() {
                Box::pin(super::$test($crate::testing::Backend::Sqlite)).await;
            }

            #[tokio::test]
            #[ignore = "needs PostgreSQL"]
            async fn postgres() {
                Box::pin(super::$test($crate::testing::Backend::Postgres)).await;
            }
        }
    )*};
}
pub(crate) use on_both;

impl Backend {
    /// Where no store is yet.
    pub(crate) async fn fresh(self) -> TestStore {
        self.fresh_with(|_| {}).await
    }

    /// The same, with something else about it.
    pub(crate) async fn fresh_with(self, change: impl FnOnce(&mut config::Store)) -> TestStore {
        self.create(EMPTY, change).await
    }

    /// Prepares a location whose database is a copy of `template`.
    async fn create(self, template: &str, change: impl FnOnce(&mut config::Store)) -> TestStore {
        let folder = tempfile::tempdir().unwrap();
        let mut config = match self {
            Self::Sqlite => {
                let path = folder.path().join("a.db");
                if template == MIGRATED {
                    fs::copy(sqlite_template::sqlite_template().await, &path).unwrap();
                }
                config::Store { path, ..Default::default() }
            }
            Self::Postgres => {
                assert!(
                    std::env::args().any(|it| it == "--ignored" || it == "--include-ignored"),
                    "add #[ignore = \"needs PostgreSQL\"] to this test, so that `make test-unit` \
                     skips it"
                );
                let url = copy_database(template).await.parse().unwrap();
                config::Store { url: Some(url), max_connections: 6, ..Default::default() }
            }
        };
        change(&mut config);
        TestStore { folder, location: Location::of(&config).unwrap() }
    }

    /// A fresh store.
    pub(crate) async fn store(self) -> (TestStore, Store) {
        let fresh = self.create(MIGRATED, |_| {}).await;
        let store = fresh.open().await;
        (fresh, store)
    }
}

impl TestStore {
    pub(crate) async fn open(&self) -> Store {
        Store::open(&self.location).await.unwrap()
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.location.file().unwrap().to_owned()
    }
}

/// Creates a vault whose owner has the same name.
pub(crate) async fn add_vault(store: &Store, name: &str) -> VaultId {
    let settings = VaultSettings {
        owner: name.to_owned(),
        epochs: 2,
        access: VaultAccessPolicy::Public,
        ..VaultSettings::default()
    };
    let (id, name, created_by) = (VaultId::new(1), name.to_owned(), "test".to_owned());
    let vault =
        Vault { id, name, settings, created_at_ms: 1, created_by, revision: 1, files: 0, bytes: 0 };
    store.add_vault(&vault, &author("test")).await.unwrap().unwrap();
    vault.id
}

/// Uploads a file of 10 bytes whose blob ID repeats `byte`.
pub(crate) async fn add_file(store: &Store, vault: &VaultId, name: &str, byte: u8) -> FileId {
    let new = NewVersion {
        vault: vault.clone(),
        name: FileName::parse(name).unwrap(),
        tags: Vec::new(),
        metadata: BTreeMap::new(),
        media_type: "text/plain".to_owned(),
        blob: ReceivedBlob {
            id: BlobId::from_bytes([byte; 32]),
            length: 10,
            digest: [byte; 32],
            cid: None,
            spool: format!("spool-{name}-{byte}"),
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: author("test"),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    };
    store.add_version(&new).await.unwrap().unwrap().file.id
}

/// Waits until `count` PostgreSQL sessions are waiting for a lock.
pub(crate) async fn wait_for_blocked(store: &Store, count: i64) {
    const BLOCKED: &str = "SELECT COUNT(*) FROM pg_stat_activity \
        WHERE datname = current_database() AND wait_event_type = 'Lock'";
    while sqlx::query_scalar::<_, i64>(BLOCKED).fetch_one(&store.readers).await.unwrap() < count {}
}

/// Returns an author without an API key.
pub(crate) fn author(name: &str) -> Author {
    Author { name: name.to_owned(), ..Author::default() }
}

/// Direct database access that bypasses the store's rules.
pub(crate) trait StoreExt {
    /// Executes one statement, after chaining the queued audit entries.
    async fn run(&self, statement: &'static str);

    /// Returns the webhook events in the outbox, in order.
    async fn outbox(&self) -> Vec<serde_json::Value>;

    /// Stores an origin pool without writing to the log.
    #[allow(dead_code, reason = "used by the tests of the core crate")]
    async fn put_pool(&self, pool: &OriginPool);
}

impl StoreExt for Store {
    async fn run(&self, statement: &'static str) {
        self.chain_audit().await.unwrap();
        sqlx::query(statement).execute(&self.writer).await.unwrap();
    }

    async fn outbox(&self) -> Vec<serde_json::Value> {
        self.chain_audit().await.unwrap();
        let bodies = sqlx::query_scalar("SELECT body FROM outbox ORDER BY number");
        let bodies: Vec<String> = bodies.fetch_all(&self.readers).await.unwrap();
        bodies.iter().map(|body| serde_json::from_str(body).unwrap()).collect()
    }

    async fn put_pool(&self, pool: &OriginPool) {
        let insert = sqlx::query("INSERT INTO pool (one, bytes) VALUES (1, $1)");
        insert.bind(prost::Message::encode_to_vec(pool)).execute(&self.writer).await.unwrap();
    }
}
