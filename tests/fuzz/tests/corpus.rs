//! What was found once holds in every build.

use std::{
    collections::BTreeSet,
    fs, panic,
    path::{Path, PathBuf},
};

use wcdn_fuzz::TARGETS;

/// Bytes of one input: what needs more to be found is minimised first.
const MAX_INPUT: u64 = 4 << 10;

/// Inputs of one target.
const MAX_INPUTS: usize = 64;

fn here(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn names(folder: &Path) -> BTreeSet<String> {
    let entries =
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("a file").path());
    let stem = |path: PathBuf| path.file_stem().map(|stem| stem.to_string_lossy().into_owned());
    entries.filter_map(stem).collect()
}

fn inputs(target: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(here("corpus").join(target)).expect("a folder");
    let mut inputs: Vec<_> = entries.map(|entry| entry.expect("a file").path()).collect();
    inputs.sort();
    inputs
}

#[test]
fn every_target_passes_on_its_saved_corpus() {
    let mut broken = Vec::new();
    for (name, target) in TARGETS {
        for input in inputs(name) {
            let data = fs::read(&input).unwrap();
            if panic::catch_unwind(|| target(&data)).is_err() {
                broken.push(input);
            }
        }
    }
    assert!(broken.is_empty(), "promises are broken by {broken:?}");
}

mod truncated {
    use super::*;

    /// Runs each target on the empty input, and on up to `count` evenly spaced prefixes of each saved input.
    fn try_prefixes(count: usize) {
        for (name, target) in TARGETS {
            target(&[]);
            for input in inputs(name) {
                let data = fs::read(&input).expect("the input is readable");
                let step = data.len().div_ceil(count + 1).max(1);
                for end in (step..data.len()).step_by(step) {
                    target(&data[..end]);
                }
            }
        }
    }

    #[test]
    fn the_first_half_of_each_input_is_tried_too() {
        try_prefixes(1);
    }

    #[test]
    fn extended_every_beginning_of_a_short_input_is_tried_too() {
        try_prefixes(15);
    }
}

#[test]
fn every_target_has_a_program_and_a_corpus() {
    let targets: BTreeSet<_> = TARGETS.iter().map(|(name, _)| (*name).to_owned()).collect();
    assert_eq!(names(&here("corpus")), targets);
    assert_eq!(names(&here("libfuzzer/targets")), targets);
    let manifest = fs::read_to_string(here("libfuzzer/Cargo.toml")).unwrap();
    let manifest: toml::Table = manifest.parse().unwrap();
    let programs = manifest["bin"].as_array().unwrap().iter();
    let programs: BTreeSet<_> =
        programs.map(|bin| bin["name"].as_str().unwrap().to_owned()).collect();
    assert_eq!(programs, targets);
}

#[test]
fn corpora_are_small() {
    for (name, _) in TARGETS {
        let inputs = inputs(name);
        assert!((1..=MAX_INPUTS).contains(&inputs.len()), "{name} has {} inputs", inputs.len());
        for input in inputs {
            let bytes = input.metadata().unwrap().len();
            assert!(bytes <= MAX_INPUT, "{} has {bytes} bytes", input.display());
        }
    }
}
