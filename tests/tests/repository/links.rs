//! Links of the manual lead to files and headings that are there.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// What a page links to, and what can be linked to in it.
#[derive(Debug, Default)]
struct Page {
    links: Vec<String>,
    places: Vec<String>,
}

impl Page {
    fn read(path: &Path) -> Self {
        let (text, mut page) = (fs::read_to_string(path).unwrap(), Self::default());
        let mut heading = None;
        for event in Parser::new_ext(&text, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. }) => page.links.push(dest_url.to_string()),
                Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
                Event::End(TagEnd::Heading(_)) => page.places.extend(heading.take().map(anchor)),
                Event::Text(text) | Event::Code(text) => {
                    heading.iter_mut().for_each(|heading| heading.push_str(&text));
                }
                Event::Html(html) | Event::InlineHtml(html) => {
                    let named = html.split_once("id=\"").and_then(|(_, rest)| rest.split_once('"'));
                    page.places.extend(named.map(|(name, _)| name.to_owned()));
                }
                _ => {}
            }
        }
        page
    }
}

/// What a heading is linked by, where pages are shown by a forge.
fn anchor(heading: String) -> String {
    let kept = heading.chars().filter(|it| it.is_alphanumeric() || " -_".contains(*it));
    kept.flat_map(char::to_lowercase).map(|it| if it == ' ' { '-' } else { it }).collect()
}

/// Returns the path of every page of the manual.
pub(super) fn page_paths() -> Vec<PathBuf> {
    let sections = fs::read_dir(Path::new(ROOT).join("docs")).unwrap();
    let sections = sections.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    let others =
        ["", "docs", "helm/wcdn", "tests/bench", "dashboard", "dashboard/client", "libs/python"];
    let folders: Vec<_> =
        others.iter().map(|folder| Path::new(ROOT).join(folder)).chain(sections).collect();
    let files = folders.iter().flat_map(|folder| fs::read_dir(folder).unwrap());
    let paths = files.map(|file| file.unwrap().path().canonicalize().unwrap());
    paths.filter(|path| path.extension().is_some_and(|it| it == "md")).collect()
}

fn pages() -> BTreeMap<PathBuf, Page> {
    page_paths().into_iter().map(|path| (path.clone(), Page::read(&path))).collect()
}

#[test]
fn every_link_of_the_manual_leads_somewhere() {
    let (pages, mut broken) = (pages(), Vec::new());
    for (path, page) in &pages {
        for link in page.links.iter().filter(|link| !link.contains(':')) {
            let (file, place) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => Ok(path.clone()),
                file => path.parent().unwrap().join(file).canonicalize(),
            };
            let is_there = target.is_ok_and(|target| {
                let page = pages.get(&target);
                place.is_empty()
                    || page.is_some_and(|page| page.places.iter().any(|it| it == place))
            });
            if !is_there {
                broken.push(format!("{}: {link}", path.display()));
            }
        }
    }
    assert!(pages.len() > 15 && broken.is_empty(), "{broken:#?}");
}

#[test]
fn a_search_for_a_standard_term_finds_the_page_that_answers_it() {
    let terms = [
        ("README.md", "getting started, custom domain, atomic deploy, compression, s3"),
        ("quickstart.md", "quickstart"),
        ("install-cli.md", "install, log in, logout"),
        ("guides/delete-data.md", "delete my data, trash"),
        ("concepts.md", "bucket, tenant, quilt, aggregator, epoch"),
        ("guides/uploads.md", "resume, resumable, retry"),
        ("guides/files.md", "ttl, expire, rollback"),
        ("guides/websites.md", "static site, custom domain, compress"),
        ("guides/private-files.md", "signed url, presigned, revoke, encrypt, video"),
        ("guides/caching.md", "invalidate, take down, block"),
        ("guides/takedowns.md", "takedown, abuse, suspend, denylist"),
        ("guides/budgets.md", "spending limit, bandwidth, overshoot"),
        ("guides/analytics.md", "bandwidth, billing"),
        ("production/mainnet.md", "production, high availability, cost, checklist"),
        ("production/tls.md", "custom domain, cname, self-signed, load balancer"),
        ("reference/limits.md", "rate limit, quota, timeout"),
    ];
    for (page, terms) in terms {
        let text = fs::read_to_string(Path::new(ROOT).join("docs").join(page)).unwrap();
        let text = text.to_lowercase().replace('\n', " ");
        for term in terms.split(", ") {
            assert!(text.contains(term), "docs/{page} does not mention {term:?}");
        }
    }
}
