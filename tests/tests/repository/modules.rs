//! Modules of a crate depend on those below them only, as crates do. Tests may look everywhere.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The crates with modules, which may not go in circles.
const CRATES: [&str; 12] = [
    "proto",
    "libs/walrus/encoding",
    "libs/walrus",
    "libs/tusky",
    "libs/ipfs",
    "libs/site",
    "libs/gossip",
    "libs/daemon",
    "node",
    "control-plane",
    "cli",
    "dev",
];

/// The modules that each module at the top of a crate names.
type Uses = BTreeMap<String, BTreeSet<String>>;

fn uses(krate: &str) -> Uses {
    let source = Path::new(ROOT).join(krate).join("src");
    let (mut uses, mut folders) = (Uses::new(), vec![source.clone()]);
    while let Some(folder) = folders.pop() {
        for file in fs::read_dir(folder).unwrap() {
            let path = file.unwrap().path();
            if path.is_dir() {
                folders.push(path);
                continue;
            }
            let module = module(path.strip_prefix(&source).unwrap());
            let is_test = module.iter().any(|name| name.contains("test"));
            if is_test || ["lib", "main"].contains(&module[0].as_str()) {
                continue;
            }
            let tokens = fs::read_to_string(&path).unwrap().parse().unwrap();
            let named = uses.entry(module[0].clone()).or_default();
            look(tokens, module.len(), named);
            named.remove(&module[0]);
        }
    }
    uses
}

fn module(file: &Path) -> Vec<String> {
    let path: PathBuf = file.with_extension("");
    path.iter().map(|name| name.to_str().unwrap().to_owned()).collect()
}

/// Notes the modules at the top that code names which lies so many modules deep.
fn look(code: TokenStream, depth: usize, named: &mut BTreeSet<String>) {
    let code: Vec<TokenTree> = code.into_iter().collect();
    let is = |at: usize, text: &str| code.get(at).is_some_and(|token| token.to_string() == text);
    let mut at = 0;
    while at < code.len() {
        if is(at, "#") && is(at + 1, "[cfg (test)]") {
            at += 2;
            let ends = |token: &TokenTree| token.to_string() == ";" || body(token).is_some();
            at += code[at..].iter().position(ends).unwrap() + 1;
            continue;
        }
        let is_module = is(at, "mod") && code.get(at + 2).is_some_and(|it| body(it).is_some());
        let (mut ups, mut next) = (0, at);
        while is(next, "super") && is(next + 1, ":") {
            (ups, next) = (ups + 1, next + 3);
        }
        if is(at, "crate") && is(at + 1, ":") {
            (ups, next) = (depth, at + 3);
        }
        if is_module {
            look(body(&code[at + 2]).unwrap(), depth + 1, named);
            at += 3;
        } else if ups == depth {
            named.extend(beginnings(&code[next]));
            at = next + 1;
        } else {
            if let TokenTree::Group(group) = &code[at] {
                look(group.stream(), depth, named);
            }
            at = next.max(at + 1);
        }
    }
}

fn body(token: &TokenTree) -> Option<TokenStream> {
    match token {
        TokenTree::Group(it) if it.delimiter() == Delimiter::Brace => Some(it.stream()),
        _ => None,
    }
}

/// What a path goes on with, or each path of several in braces.
fn beginnings(token: &TokenTree) -> Vec<String> {
    let Some(paths) = body(token) else { return vec![token.to_string()] };
    let paths: Vec<TokenTree> = paths.into_iter().collect();
    let paths = paths.split(|token| token.to_string() == ",");
    paths.filter_map(|path| path.first().map(ToString::to_string)).collect()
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
fn modules_do_not_go_in_circles() {
    for krate in CRATES {
        let uses = uses(krate);
        assert!(uses.len() > 2, "{krate}: {uses:?}");
        if let Err(circles) = ordered(uses) {
            panic!("in {krate} these need each other, or one that does: {circles:#?}");
        }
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
    for krate in ["node", "control-plane"] {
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
    look(code.parse().unwrap(), 1, &mut named);
    assert_eq!(named.into_iter().collect::<Vec<_>>().concat(), "abegim");
}
