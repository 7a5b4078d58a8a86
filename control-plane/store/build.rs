//! Lists the schema migrations, so that a new one needs only its file.

use std::{env, fs, io, path::Path};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=migrations");
    let mut entries = Vec::new();
    for file in fs::read_dir("migrations")? {
        let file = file?.file_name();
        // Editors and archivers leave hidden files next to the real ones.
        let name = file.to_str().filter(|name| !name.starts_with('.'));
        if let Some(name) = name.and_then(|name| name.strip_suffix(".sql")) {
            let path = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/migrations/{name}.sql\")");
            entries.push(format!("({name:?}, include_str!({path}))"));
        }
    }
    entries.sort();
    let folder = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&folder).join("migrations.rs"), format!("&[{}]", entries.join(",\n")))
}
