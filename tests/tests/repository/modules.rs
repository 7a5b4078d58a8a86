//! Modules of a crate depend on those below them only, as crates do. Tests may look everywhere.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Crates whose top-level modules must not depend on each other in a cycle.
const CRATES: [&str; 15] = [
    "proto/types",
    "libs/walrus/encoding",
    "libs/walrus",
    "libs/tusky",
    "libs/ipfs",
    "libs/json",
    "libs/site",
    "libs/gossip",
    "libs/daemon",
    "libs/acme",
    "libs/transport",
    "node",
    "control-plane/core",
    "cli",
    "dev",
];

/// Crates that are checked file by file. In the store, one transaction spans several features, and the API's router and its
/// handlers use each other's folders, so only their files can be ordered.
const LAYERS: [&str; 8] = [
    "control-plane",
    "control-plane/config",
    "control-plane/store",
    "control-plane/core",
    "control-plane/grpc",
    "control-plane/rest",
    "control-plane/s3",
    "control-plane/backup",
];

/// The modules that each module names.
type Uses = BTreeMap<String, BTreeSet<String>>;

/// A path from the root of a crate.
type ItemPath = Vec<String>;

/// The paths that each file names.
type Imports = BTreeMap<ItemPath, BTreeSet<ItemPath>>;

/// Returns the paths within the crate that each of its files names.
fn imports(krate: &str) -> Imports {
    let source = Path::new(ROOT).join(krate).join("src");
    let (mut imports, mut folders) = (BTreeMap::new(), vec![source.clone()]);
    while let Some(folder) = folders.pop() {
        for file in fs::read_dir(folder).unwrap() {
            let path = file.unwrap().path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            if path.extension().is_none_or(|extension| extension != "rs") {
                continue;
            }
            let module = module(krate, path.strip_prefix(&source).unwrap());
            let is_test = module
                .iter()
                .any(|name| (name.contains("test") && name != "self_test") || name == "fixtures");
            if is_test || ["lib", "main"].contains(&module[0].as_str()) {
                continue;
            }
            let tokens = fs::read_to_string(&path).unwrap().parse().unwrap();
            look(tokens, &module, imports.entry(module.clone()).or_default());
        }
    }
    imports
}

/// Returns the dependencies between top-level modules. The `ops` modules of all features count as one.
fn uses(krate: &str) -> Uses {
    let top = |path: &ItemPath| path.get(1).filter(|it| *it == "ops").unwrap_or(&path[0]).clone();
    let mut uses = Uses::new();
    for (module, paths) in imports(krate) {
        let named = uses.entry(top(&module)).or_default();
        named.extend(paths.iter().map(top));
        named.remove(&top(&module));
    }
    uses
}

/// Returns the dependencies between files, except those of a file on the modules that contain it.
fn file_uses(imports: &Imports) -> Uses {
    let uses = imports.iter().map(|(module, paths)| {
        let files = paths.iter().filter_map(|path| file_of(imports, path));
        let files = files.filter(|file| !module.starts_with(file));
        (module.join("::"), files.map(|file| file.join("::")).collect())
    });
    uses.collect()
}

fn file_of<'a>(imports: &'a Imports, path: &ItemPath) -> Option<&'a ItemPath> {
    imports.keys().rfind(|file| path.starts_with(file))
}

/// Resolves each item that a module re-exports from a submodule, so that a cycle cannot hide behind `super::Item`.
fn resolve_reexports(imports: &Imports) -> Imports {
    let original = |path: &ItemPath| {
        let file = file_of(imports, path)?;
        imports[file].iter().find(|it| it.starts_with(file) && it.last() == path.get(file.len()))
    };
    let resolved = imports.iter().map(|(module, paths)| {
        (module.clone(), paths.iter().map(|path| original(path).unwrap_or(path).clone()).collect())
    });
    resolved.collect()
}

fn module(krate: &str, file: &Path) -> Vec<String> {
    let path: PathBuf = file.with_extension("");
    // The edge's top-level folders are not modules.
    let folders = usize::from(krate == "node" && path.iter().count() > 1);
    let names = path.iter().skip(folders).filter(|name| *name != "mod");
    names.map(|name| name.to_str().unwrap().to_owned()).collect()
}

/// Collects the paths that start with `crate`, `super` or `self` in the code of `module`.
fn look(code: TokenStream, module: &[String], named: &mut BTreeSet<ItemPath>) {
    let code: Vec<TokenTree> = code.into_iter().collect();
    let is = |at: usize, text: &str| code.get(at).is_some_and(|token| is_token(token, text));
    let mut at = 0;
    while at < code.len() {
        if is(at, "#") && code.get(at + 1).is_some_and(|it| it.to_string() == "[cfg (test)]") {
            at += 2;
            let ends = |token: &TokenTree| is_token(token, ";") || body(token).is_some();
            at += code[at..].iter().position(ends).unwrap() + 1;
            continue;
        }
        let is_module = is(at, "mod") && code.get(at + 2).is_some_and(|it| body(it).is_some());
        let (mut ups, mut next) = (0, at);
        while is(next, "super") && is(next + 1, ":") {
            (ups, next) = (ups + 1, next + 3);
        }
        if is(at + 1, ":") && is(at + 2, ":") && (is(at, "crate") || is(at, "self")) {
            (ups, next) = (if is(at, "crate") { module.len() } else { 0 }, at + 3);
        }
        if is_module {
            let inner = [module, &[code[at + 1].to_string()]].concat();
            look(body(&code[at + 2]).unwrap(), &inner, named);
            at += 3;
        } else if next > at {
            expand(&code[next..], module[..module.len() - ups].to_vec(), named);
            at = next + 1;
        } else {
            if let TokenTree::Group(group) = &code[at] {
                look(group.stream(), module, named);
            }
            at += 1;
        }
    }
}

/// Checks for an identifier or a punctuation mark. Printing a group to compare it would take quadratic time.
fn is_token(token: &TokenTree, text: &str) -> bool {
    match token {
        TokenTree::Ident(name) => name == text,
        TokenTree::Punct(mark) => text.starts_with(mark.as_char()),
        TokenTree::Group(_) | TokenTree::Literal(_) => false,
    }
}

fn body(token: &TokenTree) -> Option<TokenStream> {
    match token {
        TokenTree::Group(it) if it.delimiter() == Delimiter::Brace => Some(it.stream()),
        _ => None,
    }
}

/// Appends the path at the start of `code` to `prefix`, once for each path in braces.
fn expand(code: &[TokenTree], mut prefix: ItemPath, named: &mut BTreeSet<ItemPath>) {
    let Some(first) = code.first() else { return };
    if let Some(paths) = body(first) {
        let paths: Vec<TokenTree> = paths.into_iter().collect();
        for path in paths.split(|token| is_token(token, ",")) {
            expand(path, prefix.clone(), named);
        }
        return;
    }
    prefix.push(first.to_string());
    match code.get(1..3).is_some_and(|next| next.iter().all(|it| is_token(it, ":"))) {
        true => expand(&code[3..], prefix, named),
        false => drop(named.insert(prefix)),
    }
}

/// The modules in an order in which each uses those before it only, or those that are left.
fn ordered(mut uses: Uses) -> Result<Vec<String>, Uses> {
    let mut order = Vec::new();
    while !uses.is_empty() {
        let is_free =
            |uses: &Uses, of: &BTreeSet<String>| !of.iter().any(|it| uses.contains_key(it));
        let Some(next) = uses.iter().find(|(_, of)| is_free(&uses, of)).map(|it| it.0.clone())
        else {
            return Err(circles(uses));
        };
        uses.remove(&next);
        order.push(next);
    }
    Ok(order)
}

/// Without those that use some of a circle and are used by none.
fn circles(mut uses: Uses) -> Uses {
    while let Some(top) = uses.keys().find(|it| !uses.values().any(|of| of.contains(*it))) {
        let top = top.clone();
        uses.remove(&top);
    }
    uses
}

#[test]
fn modules_have_no_import_cycles() {
    for krate in CRATES {
        let uses = uses(krate);
        assert!(uses.len() > 2, "{krate}: {uses:?}");
        if let Err(circles) = ordered(uses) {
            panic!("in {krate} these need each other, or one that does: {circles:#?}");
        }
    }
}

fn assert_no_file_cycles(krate: &str, uses: Uses) {
    assert!(uses.len() > 2, "{krate}: {uses:?}");
    if let Err(cycles) = ordered(uses) {
        panic!("these files of {krate} are in an import cycle: {cycles:#?}");
    }
}

#[test]
fn files_of_the_control_plane_have_no_import_cycles() {
    for krate in LAYERS {
        assert_no_file_cycles(krate, file_uses(&imports(krate)));
    }
}

#[test]
fn files_of_the_cli_have_no_import_cycles() {
    assert_no_file_cycles("cli", file_uses(&resolve_reexports(&imports("cli"))));
}

#[test]
fn files_of_the_edge_have_no_import_cycles() {
    let redesigned = ["edge::", "fetch::", "replication", "cache::fill::"];
    let mut uses = file_uses(&resolve_reexports(&imports("node")));
    uses.retain(|file, _| redesigned.iter().any(|module| file.starts_with(module)));
    assert_no_file_cycles("node", uses);
}

/// The modules are ordered by the test of the crate's documentation, so their folders are too if each is one run of that order.
#[test]
fn folders_of_the_edge_follow_the_order_of_its_modules_and_of_the_architecture() {
    let source = Path::new(ROOT).join("node/src");
    let folders: Vec<_> = fs::read_dir(&source).unwrap().map(|it| it.unwrap().path()).collect();
    let folder_of = |module: &String| {
        let has_it = |folder: &&PathBuf| {
            folder.join(module).is_dir() || folder.join(module).with_extension("rs").is_file()
        };
        let folder = folders.iter().find(has_it).unwrap_or_else(|| panic!("{module} has no part"));
        folder.file_name().unwrap().to_str().unwrap()
    };
    // `site` is a crate that the edge re-exports.
    let modules = listed("node").into_iter().filter(|module| module != "site");
    let mut parts: Vec<&str> = modules.map(|module| folder_of(&module)).collect();
    parts.dedup();

    let architecture = fs::read_to_string(Path::new(ROOT).join("ARCHITECTURE.md")).unwrap();
    let rows = architecture.lines().skip_while(|line| *line != "| Part | Contents |").skip(2);
    let documented: Vec<&str> = rows.map_while(|row| row.split('`').nth(1)).collect();
    assert_eq!(parts, documented);
}

#[test]
fn stages_of_the_edge_import_in_one_direction() {
    // Modules that are not listed are shared types, below all of these.
    let layers: [&[&str]; 8] = [
        &["authorize"],
        &["resource"],
        &["read", "reply"],
        &["admission"],
        &["resolve", "respond"],
        &["pipeline"],
        &["dry_run", "server"],
        &["old_names"],
    ];
    let layer = |module: &str| layers.iter().position(|layer| layer.contains(&module));
    let module = |path: &ItemPath| path.get(1).filter(|_| path[0] == "edge").cloned();
    let mut unseen = layers.concat();
    for (file, paths) in resolve_reexports(&imports("node")) {
        let Some(importer) = module(&file) else { continue };
        unseen.retain(|name| *name != importer);
        for imported in paths.iter().filter_map(module).filter(|it| *it != importer) {
            let is_below = layer(&imported).is_none() || layer(&imported) < layer(&importer);
            assert!(is_below, "{} must not import {imported}", file.join("::"));
        }
    }
    assert!(unseen.is_empty(), "these modules no longer exist: {unseen:?}");
}

#[test]
fn files_of_the_tusky_and_ipfs_simulators_have_no_import_cycles() {
    for simulator in ["tusky", "ipfs"] {
        let mut uses = file_uses(&resolve_reexports(&imports("dev")));
        uses.retain(|file, _| file.split("::").next() == Some(simulator));
        assert_no_file_cycles("dev", uses);
    }
}

/// The modules that a crate's documentation lists, lowest first.
fn listed(krate: &str) -> Vec<String> {
    let library = fs::read_to_string(Path::new(ROOT).join(krate).join("src/lib.rs")).unwrap();
    let items = library.lines().filter_map(|line| line.strip_prefix("//! - "));
    let names = items.filter_map(|item| Some(item.split_once(": ")?.0));
    names.flat_map(|names| names.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

#[test]
fn each_module_of_a_program_uses_only_those_before_it_in_its_documentation() {
    for krate in ["node", "control-plane/core"] {
        let (order, mut wrong) = (listed(krate), Vec::new());
        let place = |module: &str| order.iter().position(|it| it == module);
        for (module, of) in uses(krate) {
            let here = place(&module).unwrap_or_else(|| panic!("{krate} does not list {module}"));
            let above = of.into_iter().filter(|it| place(it).is_none_or(|place| place > here));
            wrong.extend(above.map(|it| format!("{krate}: {module} uses {it}")));
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }
}

#[test]
fn a_module_is_found_however_it_is_named() {
    let code = "
        use crate::{a, b::{C, d}, e::*};
        #[cfg(test)] use crate::unseen;
        fn f() { crate::g::h(); join!(super::i::J); }
        mod deeper { fn l() { super::super::m::n(); } }
        #[cfg(test)] mod tests { use crate::unseen; }
    ";
    let mut named = BTreeSet::new();
    look(code.parse().unwrap(), &["top".to_owned()], &mut named);
    let named: Vec<_> = named.iter().map(|path| path.join("::")).collect();
    assert_eq!(named, ["a", "b::C", "b::d", "e::*", "g::h", "i::J", "m::n"]);
}
