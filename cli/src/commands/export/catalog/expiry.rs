//! Finding the file of a catalog whose storage expires first.

use serde_json::Value;

use crate::{
    client::Client,
    commands::files::{fetch_versions, validity::Validity},
};

/// Only current versions count, because an import skips earlier versions that have expired.
#[derive(Default)]
pub(super) struct EarliestExpiry {
    /// The lowest end epoch, and the name of a file that has it.
    earliest: Option<(u32, String)>,
    /// Number of files without a known end epoch.
    pub(super) unknown_files: u64,
}

impl EarliestExpiry {
    pub(super) fn add_lines(&mut self, catalog: &str) {
        for record in catalog.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
            self.add_file(&record["file"]);
        }
    }

    /// Looks up the date. If that fails, for example without the `files:read` scope, the result has only the epoch.
    pub(super) async fn fetch_validity(self, client: &mut Client, vault: &str) -> Validity {
        let Some((epoch, name)) = self.earliest else { return Validity::default() };
        let versions = fetch_versions(client, &format!("{vault}/{name}")).await;
        Validity::new(epoch, &versions.unwrap_or_default())
    }

    fn add_file(&mut self, file: &Value) {
        let entry = &file["entry"];
        let mut versions = file["versions"].as_array().into_iter().flatten();
        let Some(current) = versions.find(|it| it["version"]["number"] == entry["current"]) else {
            return;
        };
        // A record omits fields that are zero. An empty file needs no storage.
        if current["blob"]["length"].is_null() {
            return;
        }
        let single = std::slice::from_ref(&current["blob"]);
        let blobs = current["parts"].as_array().map_or(single, Vec::as_slice);
        // `None` sorts first, so one unknown part makes the file's expiry unknown.
        let epoch = blobs.iter().map(|blob| blob["end_epoch"].as_u64()).min().flatten();
        match epoch.and_then(|epoch| u32::try_from(epoch).ok()) {
            None => self.unknown_files += 1,
            Some(epoch) if self.earliest.as_ref().is_none_or(|(lowest, _)| epoch < *lowest) => {
                self.earliest = Some((epoch, entry["name"].as_str().unwrap_or_default().into()));
            }
            Some(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_earliest_current_version_or_part_decides() {
        let blob = |epoch: u32| json!({"length": 1, "end_epoch": epoch});
        let mut expiry = EarliestExpiry::default();
        for (name, mut current) in [
            ("late", json!({"blob": blob(9)})),
            ("split", json!({"blob": {"length": 2}, "parts": [blob(8), blob(7)]})),
            ("linked", json!({"blob": {"length": 1}})),
            ("empty", json!({"blob": {"end_epoch": 2}})),
        ] {
            current["version"] = json!({"number": 2});
            let versions = [json!({"version": {"number": 1}, "blob": blob(1)}), current];
            let file = json!({"entry": {"name": name, "current": 2}, "versions": versions});
            expiry.add_lines(&format!("{{\"vault\":{{}}}}\n{}\n", json!({"file": file})));
        }
        assert_eq!(expiry.earliest, Some((7, "split".to_owned())));
        assert_eq!(expiry.unknown_files, 1);
    }
}
