//! Embeds the guides in the binary, and the dashboard if it has been built (`make dashboard`).

#[path = "build/guides.rs"]
mod guides;

use std::{
    env,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
};

fn main() {
    let crate_folder = env::var_os("CARGO_MANIFEST_DIR").expect("cargo says where it is");
    let dist_dir = Path::new(&crate_folder).join("../../dashboard/dist");
    println!("cargo:rerun-if-changed={}", dist_dir.display());
    let mut files = Vec::new();
    // Without the folder, nothing is embedded and the control plane reports that the dashboard is missing.
    if collect_files(&dist_dir, &mut files).is_err() {
        files.clear();
    }
    files.sort();
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo gives a folder"));
    fs::write(out.join("dashboard.rs"), generate_asset_table(&dist_dir, &files))
        .expect("the folder is writable");
    fs::write(out.join("guides.rs"), guides::generate_table()).expect("the folder is writable");
}

/// Collects the files in a folder recursively, except for hidden files.
fn collect_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default();
        let is_hidden = name.as_encoded_bytes().starts_with(b".");
        if path.is_dir() {
            collect_files(&path, files)?;
        } else if !is_hidden {
            files.push(path);
        }
    }
    Ok(())
}

/// Generates a Rust array with each file's name, its bytes, and the bytes of its `.gz` sibling.
fn generate_asset_table(dist_dir: &Path, files: &[PathBuf]) -> String {
    let mut table = "[".to_owned();
    for file in files.iter().filter(|file| file.extension().is_none_or(|it| it != "gz")) {
        let name = file.strip_prefix(dist_dir).expect("it is in the folder").to_string_lossy();
        let mut gzipped = file.clone().into_os_string();
        gzipped.push(".gz");
        let gzipped = match files.contains(&PathBuf::from(&gzipped)) {
            true => format!("include_bytes!({gzipped:?}).as_slice()"),
            false => "b\"\".as_slice()".to_owned(),
        };
        write!(table, "({name:?}, include_bytes!({file:?}).as_slice(), {gzipped}),")
            .expect("writing to a string succeeds");
    }
    table.push(']');
    table
}
