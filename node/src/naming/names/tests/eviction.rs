//! The memory limit of cached names.

use super::*;

const MEMORY: u64 = 64 << 10;

fn entry(seq: u64) -> NameEntry {
    NameEntry { at: at(seq), leads_to: FileVersion::from_target(&file(1)).map(Arc::new) }
}

#[test]
fn a_requested_name_outlives_names_that_only_events_touch() {
    let files = FileNameCache::new(MEMORY);
    files.insert_if_current(key("requested"), entry(1));
    assert!(files.find(&key("requested")).is_some());
    for number in 1..1_000 {
        // An upload has two events: pending, then certified.
        let uploaded = key(&number.to_string());
        files.apply_event(uploaded, entry(2 * number));
        files.apply_event(uploaded, entry(2 * number + 1));
    }
    assert!(files.find(&key("requested")).is_some());
    assert!(files.find(&key("999")).is_some());
    let bytes: u64 = files.resolved_entries().map(|(_, _, file)| file.size() as u64).sum();
    assert!(bytes <= MEMORY, "{bytes} bytes");

    files.insert_if_current(key("1"), entry(2));
    assert_eq!(files.find(&key("1")), None, "an evicted name must not return in an older state");
}

#[test]
fn absent_names_evict_only_each_other() {
    let files = FileNameCache::new(MEMORY);
    files.insert_if_current(key("present"), entry(1));
    for number in 0..1_000 {
        files.insert_if_current(key(&number.to_string()), NameEntry { at: at(1), leads_to: None });
    }
    assert!(files.find(&key("present")).is_some());
    assert!(files.find(&key("999")).is_some());
    assert_eq!(files.find(&key("0")), None);
}
