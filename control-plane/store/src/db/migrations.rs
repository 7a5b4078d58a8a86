//! The schema migrations, in order.
//!
//! `build.rs` lists the files, because the sqlx macro that finds them compiles both database drivers a second time.

use sqlx::{
    SqlSafeStr as _,
    migrate::{Migration, MigrationType},
};

/// The name and the text of each file in `migrations/`.
const MIGRATION_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/migrations.rs"));

/// Returns all migrations, with the version and description parsed from each file name.
pub(crate) fn all() -> impl Iterator<Item = Migration> {
    MIGRATION_FILES.iter().map(|&(name, sql)| {
        let (number, name) = name.split_once('_').expect("a file has a number and a name");
        let number = number.parse().expect("a number comes first");
        let name = name.replace('_', " ").into();
        Migration::new(number, name, MigrationType::Simple, sql.into_sql_str(), false)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn migrations_are_numbered_without_gaps_or_repeats() {
        let versions = Vec::from_iter(all().map(|migration| migration.version));
        assert!(versions.len() > 60);
        assert_eq!(versions, Vec::from_iter((1..).take(versions.len())));
    }
}
