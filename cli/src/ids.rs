//! The ids that a command is about, checked before anything is sent.

use std::{collections::HashSet, fmt};

use wcdn_proto::{Denylist, InvalidLine, ListedUrl, RemovalTarget, VaultUrl};

use crate::{
    args::IdArgs,
    list::{self, InvalidList},
    output::complain,
    text::{count, http_url, named_url, plain},
};

/// Why there are no ids to send.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidIds {
    #[error(transparent)]
    Unreadable(#[from] InvalidList),
    #[error("no IDs given; pass IDs or URLs as arguments, or list them in a file with --from-file")]
    None,
    #[error(
        "--site purges a whole site, and cannot be combined with paths, IDs, --from-file, --prefix or --pattern; \
         run `wcdn purge --site {site}`, or purge a page by its URL with `wcdn purge SITE_URL/index.html` \
         (`wcdn sites show {site}` prints the site's URL)"
    )]
    PartOfSite { site: String },
    #[error(
        "too many IDs: got {count}, but one change allows at most {most}; split them across several commands"
    )]
    TooMany { count: usize, most: usize },
    #[error("{wrong} of {count} IDs are invalid, so nothing was sent: {told}")]
    Wrong { count: u64, wrong: u64, told: Told },
}

/// What is wrong with ids, as far as anybody reads.
#[derive(Debug)]
pub(crate) struct Told(Vec<String>, u64);

/// In a purge of more URLs, an ID in the path is sent alone, so that the request fits into one message.
const MAX_WHOLE_URLS: usize = 50_000;

/// More than anybody reads.
const MAX_LISTED: usize = 100;

/// All IDs, CIDs and named or signed URLs of the arguments and the file, each once; at least one, at most `most`.
/// Also returns the file's URLs, so that errors can name their lines.
pub(crate) fn read(
    args: &IdArgs,
    most: usize,
) -> Result<(Vec<String>, Vec<ListedUrl>), InvalidIds> {
    let (list, urls) = read_list(args)?;
    let ids = checked(&args.ids, named, (&list, &urls), most)?;
    Ok((ids, urls))
}

/// The same, of a command that keeps no reasons but its own.
pub(crate) fn read_to_block(
    args: &IdArgs,
    most: usize,
) -> Result<(Vec<String>, Vec<ListedUrl>), InvalidIds> {
    let (list, urls) = read_list(args)?;
    let reasons = list.denied().map(|(_, reason)| reason);
    if reasons.chain(urls.iter().map(|it| &*it.reason)).any(|reason| !reason.is_empty()) {
        complain(
            "warning: this command ignores the reasons in the list; use `wcdn blocks import` to keep them",
        );
    }
    let ids = checked(&args.ids, named, (&list, &urls), most)?;
    Ok((ids, urls))
}

/// The same of blobs alone, which are to be fetched. What a list names of IPFS is left out.
pub(crate) fn read_blobs(args: &IdArgs, most: usize) -> Result<Vec<String>, InvalidIds> {
    let (mut list, mut urls) = read_list(args)?;
    let is_ipfs = |it: &mut ListedUrl| named_blobs(it.url.expose()) == Err(InvalidLine::Ipfs);
    leave_out(
        (list.cids.len() + urls.extract_if(.., is_ipfs).count()) as u64,
        "IPFS content, which must be uploaded first",
    );
    list.cids.clear();
    checked(&args.ids, named_blobs, (&list, &urls), most)
}

/// Reads the list file, and reports the lines that it skips.
fn read_list(args: &IdArgs) -> Result<(Denylist, Vec<ListedUrl>), InvalidIds> {
    let (mut list, mut urls) =
        args.from_file.as_deref().map(list::read).transpose()?.unwrap_or_default();
    let skipped = Vec::from_iter(urls.extract_if(.., |it| list.not_served.add_url(&it.url)));
    leave_out(list.not_served.count(), "content that edges do not serve");
    if let Some(ListedUrl { line, .. }) = skipped.first() {
        complain(&format!(
            "line {line} looks like an IPFS gateway URL; if it is a site's page, pass it as an argument or use `wcdn blocks import`"
        ));
    }
    Ok((list, urls))
}

/// Counts IDs and URLs. A URL that contains an ID counts as that ID.
pub(crate) fn count_distinct(ids: &[String]) -> usize {
    let key =
        |id: &String| RemovalTarget::named(id).map_or(without_fragment(id), |it| it.to_string());
    ids.iter().map(key).collect::<HashSet<_>>().len()
}

/// Removes the fragment of a URL, which may contain a key.
fn without_fragment(url: &str) -> String {
    url.split('#').next().unwrap_or_default().to_owned()
}

/// Returns the URL of a page that has no scheme, or has unencoded spaces.
fn page_url(text: &str, problem: &InvalidLine) -> Option<String> {
    let is_page = *problem == InvalidLine::Unknown
        || !text.contains(char::is_whitespace)
        || text.contains("://") && !text.contains("/cdn/");
    VaultUrl::with_host(text).filter(|_| is_page).map(|url| url.expose().to_owned())
}

/// All that an argument names.
fn named(text: &str) -> Result<Vec<RemovalTarget>, InvalidLine> {
    match RemovalTarget::all_named(text) {
        Some(all) => Ok(all),
        None => RemovalTarget::named(text).map(|one| vec![one]),
    }
}

fn named_blobs(text: &str) -> Result<Vec<RemovalTarget>, InvalidLine> {
    let all = named(text)?;
    if all.iter().any(|it| it.cid().is_some()) { Err(InvalidLine::Ipfs) } else { Ok(all) }
}

fn leave_out(lines: u64, why: &str) {
    if lines > 0 {
        complain(&format!("skipped {} with {why}", count(lines, "line")));
    }
}

/// URLs keep their host, because only the control plane knows whether it belongs to a site.
fn checked(
    args: &[String],
    named: fn(&str) -> Result<Vec<RemovalTarget>, InvalidLine>,

    (list, urls): (&Denylist, &[ListedUrl]),
    most: usize,
) -> Result<Vec<String>, InvalidIds> {
    let (mut ids, mut wrong) = (Vec::new(), Vec::new());

    // Several URLs may be pasted as one argument. A single URL may have unencoded spaces.
    let texts = args.iter().flat_map(|arg| {
        let words: Vec<&str> = arg.split_whitespace().collect();
        let are_whole = words.iter().all(|word| {
            VaultUrl::parse(word).is_some() || http_url(word).is_some() || named(word).is_ok()
        });
        if are_whole && !words.is_empty() { words } else { vec![arg.as_str()] }
    });
    for text in texts {
        if VaultUrl::parse(text).is_some() {
            ids.push(without_fragment(text));
            continue;
        }
        match named(text) {
            // On a site, a separator is part of the path.
            Ok(all) if all.len() > 1 && !text.contains('#') && http_url(text).is_some() => {
                ids.push(text.to_owned())
            }
            Ok(all) => {
                let is_list = RemovalTarget::named(text).is_err();
                let words =
                    text.split(|c: char| is_list && (c.is_whitespace() || ",;|\0".contains(c)));
                ids.extend(words.filter(|word| !word.is_empty()).zip(all).map(|(word, id)| {
                    if word.contains('/') { without_fragment(word) } else { id.to_string() }
                }));
            }

            Err(problem) => match http_url(text)
                .or_else(|| named_url(text))
                .or_else(|| page_url(text, &problem))
            {
                Some(url) => ids.push(url),
                None => wrong.push(told(None, text, &problem)),
            },
        }
    }
    ids.extend(list.denied().map(|(content, _)| content.to_string()));
    let drops_hosts = urls.len().min(most) > MAX_WHOLE_URLS;
    if drops_hosts {
        complain(&format!(
            "warning: the list has more than {MAX_WHOLE_URLS} URLs, so the IDs in their paths are purged regardless of their hosts"
        ));
    }
    ids.extend(urls.iter().map(|listed| match RemovalTarget::named(listed.url.expose()) {
        Ok(id) if drops_hosts => id.to_string(),
        _ => listed.url.expose_with_rest(),
    }));
    let damaged = list.damaged_lines.iter();
    let count = (ids.len() + wrong.len()) as u64 + list.damaged;
    let all_wrong = wrong.len() as u64 + list.damaged;
    wrong.extend(damaged.map(|line| told(Some(line.number), &line.text, &line.problem)));
    let mut seen = HashSet::new();
    ids.retain(|id| seen.insert(id.clone()));
    match ids.len() {
        _ if all_wrong > 0 => {
            wrong.truncate(MAX_LISTED);
            let more = all_wrong - wrong.len() as u64;
            Err(InvalidIds::Wrong { count, wrong: all_wrong, told: Told(wrong, more) })
        }
        0 => Err(InvalidIds::None),
        count if count > most => Err(InvalidIds::TooMany { count, most }),
        _ => Ok(ids),
    }
}

fn told(line: Option<u64>, text: &str, problem: &InvalidLine) -> String {
    let line = line.map(|line| format!("line {line}, ")).unwrap_or_default();
    let text: String = VaultUrl::redact(text).chars().take(80).collect();
    format!("{line}\"{}\" ({problem})", plain(&text))
}

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("; "))?;
        if self.1 > 0 { write!(f, "; and {} more", self.1) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::{BlobId, DenylistReader};

    use super::*;

    fn id(byte: u8) -> String {
        BlobId::from_bytes([byte; 32]).to_string()
    }

    fn of(args: &[String], file: &str, most: usize) -> Result<Vec<String>, String> {
        let mut reader = DenylistReader::with_names(named_url);
        reader.push(file.as_bytes()).unwrap();
        let (list, urls) = reader.end_with_urls().unwrap();
        checked(args, named, (&list, &urls), most).map_err(|error| error.to_string())
    }

    #[test]
    fn named_and_signed_urls_are_sent_to_the_control_plane() {
        let args = [format!("http://a/cdn/n/v/a?version=2\n{}", id(1)), "/cdn/n/v/a b".into()];
        let sent = [
            "http://a/cdn/n/v/a?version=2",
            &id(1),
            "/cdn/n/v/a b",
            "http://a/cdn/l/1~1~f~x/v/c#wcdn-rest= spam",
        ];
        assert_eq!(of(&args, "http://a/cdn/l/1~1~f~x/v/c spam", 10).unwrap(), sent);
        let error = of(&["see /cdn/l/1~1~f~SECRET/v/c".into()], "", 10).unwrap_err();
        assert!(error.contains("/cdn/l/REDACTED/v/c"), "{error}");
    }

    #[test]
    fn urls_of_sites_are_sent_unchanged() {
        let urls = [
            "https://docs.wal.example/",
            "http://docs.wal.localhost:4510/js/a%20b.js?v=1",
            "https://docs.wal.example/cdn/app.js",
            "https://docs.wal.example/cdn/n/acme/logo.png",
            &format!("https://docs.wal.example/v1/blobs/{}", id(1)),
        ];
        assert_eq!(of(&[urls.join("\n")], "", 10).unwrap(), urls);
        assert_eq!(of(&urls.map(|url| format!("{url}#key=secret")), "", 10).unwrap(), urls);
        let sent = of(&[format!("{},{}", id(1), urls[4])], "", 10).unwrap();
        assert_eq!(sent, [&id(1), urls[4]]);
        assert_eq!(count_distinct(&sent), 1);
        let args = IdArgs { ids: vec![urls[0].into()], from_file: None };
        assert_eq!(read_blobs(&args, 10).unwrap(), [urls[0]]);
    }

    #[test]
    fn a_vault_and_name_argument_is_sent_as_the_named_url() {
        for (arg, sent) in [
            ("demo/hello.txt", "/cdn/n/demo/hello.txt"),
            ("a.example/img/a b,100%?#.png", "/cdn/n/a.example/img/a%20b%2C100%25%3F%23.png"),
        ] {
            assert_eq!(of(&[arg.to_owned()], "", 10).unwrap(), [sent]);
            assert_eq!(crate::text::parse_id(arg).unwrap(), sent);
        }
        for name in
            ["demo/hello.txt", "my vault/a b,100%?#.png", "demo/track # 1.mp3", "demo/a.txt # 2"]
        {
            assert_eq!(of(&[], name, 10).unwrap(), of(&[name.to_owned()], "", 10).unwrap());
        }
    }

    #[test]
    fn ids_urls_and_folders_are_not_read_as_vault_and_name() {
        let url = [format!("a.example/cdn/{}", id(1))];
        assert_eq!(of(&url, "", 10).unwrap(), url);
        // These may be pages of a site.
        for page in ["a.example/cdn/short", "a.example/v1/blobs/short"] {
            let sent = of(&[page.to_owned()], "", 10).unwrap();
            assert_eq!(sent[0].trim_start_matches("https://"), page);
        }
        let in_quilt = format!("{}/a.txt", id(1));
        for arg in [in_quilt.as_str(), "/demo/a.txt", "./ids.txt", "demo/", "demo/img/"] {
            assert!(of(&[arg.to_owned()], "", 10).is_err(), "{arg}");
        }
    }

    #[test]
    fn remarks_are_left_out_and_an_id_counts_once() {
        let file = format!("# all of them\n{} {}\n\n  {} # again\r\n", id(1), id(2), id(1));
        assert_eq!(of(&[id(2)], &file, 10), Ok(vec![id(2), id(1)]));
    }

    #[test]
    fn an_argument_names_ids_as_people_copy_them() {
        let several = format!(" {},\"{}\"\n", id(1), id(2));
        let url = format!("https://a.example/cdn/{}?download", id(3));
        assert_eq!(of(&[several, url.clone()], "", 10), Ok(vec![id(1), id(2), url]));
    }

    #[test]
    fn content_of_ipfs_is_named_by_its_cid_and_fetched_by_nobody() {
        let cid = "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu".to_owned();
        let old = "https://a.example/ipfs/QmYzfKSE55XCjD1MW128RfciAf2DViABhEiXfgVFMabSjN";
        let sent = of(&[id(1), cid.clone()], old, 10).unwrap();
        assert_eq!(sent, [&id(1), &cid, old]);
        assert_eq!(count_distinct(&sent), 2);
        let args = IdArgs { ids: vec![id(1), cid, old.into(), "none".into()], from_file: None };
        let error = read_blobs(&args, 10).unwrap_err().to_string();
        assert!(
            error.starts_with("2 of 4 IDs are invalid, so nothing was sent: \"bafy"),
            "{error}"
        );
        assert!(!error.contains("a.example"), "the host may belong to a site: {error}");
    }

    #[test]
    fn every_wrong_id_is_named_with_its_line() {
        let file = format!("{}\nshort\n{}x", id(1), id(2));
        let error = of(&["none".into()], &file, 10).unwrap_err();
        assert!(
            error.starts_with("3 of 4 IDs are invalid, so nothing was sent: \"none\" ("),
            "{error}"
        );
        assert!(
            error.contains("; line 2, \"short\" (") && error.contains("; line 3, \""),
            "{error}"
        );
    }

    #[test]
    fn what_does_not_fit_into_one_change_is_refused() {
        let error = of(&[], &[id(1), id(2), id(3)].join(" "), 2).unwrap_err();
        assert!(
            error.starts_with("too many IDs: got 3, but one change allows at most 2"),
            "{error}"
        );
    }
}
