//! Clients, networks and mocks that the tests of several features share.

#[path = "support/account.rs"]
pub(crate) mod account;
#[path = "support/frozen_clock.rs"]
pub(crate) mod frozen_clock;
#[path = "support/network.rs"]
pub(crate) mod network;
#[path = "support/presigner.rs"]
pub(crate) mod presigner;
#[path = "support/scanner.rs"]
pub(crate) mod scanner;
#[path = "support/volume.rs"]
pub(crate) mod volume;
#[path = "support/walrus_contents.rs"]
pub(crate) mod walrus_contents;

/// Runs each test on SQLite and on PostgreSQL.
macro_rules! on_both_databases {
    ($($test:ident),+ $(,)?) => {$(
        mod $test {
            use crate::support::network::Database;

            #[tokio::test]
            async fn sqlite() {
                Box::pin(super::$test(Database::Sqlite)).await;
            }

            #[tokio::test]
            async fn postgres() {
                Box::pin(super::$test(Database::Postgres)).await;
            }
        }
    )+};
}
