//! What lists say.

use proptest::prelude::*;
use wcdn_ipfs::Cid;

use super::*;
use crate::{BlobId, QuiltPatchId};

const PATCH: &str = "6XUOE-Q5-nAXHRifN6n9nomVDtHZQbGuAkW3PjlBuKoBAQDQAA";

pub(super) fn blob(n: u8) -> ContentId {
    ContentId::Blob(BlobId::from_bytes([n; 32]))
}

fn read(bytes: &[u8]) -> Denylist {
    let mut reader = DenylistReader::default();
    reader.push(bytes).unwrap();
    reader.end().unwrap()
}

/// Ids that a list names, with what it says of them.
pub(super) fn blocks(list: &Denylist) -> Vec<(ContentId, &str)> {
    list.denied().map(|(content, reason)| (content.id(), reason)).collect()
}

/// The CIDs that it names.
fn cids(list: &Denylist) -> Vec<String> {
    list.cids.keys().map(ToString::to_string).collect()
}

fn removable() -> impl Strategy<Value = RemovalTarget> {
    let cid = any::<[u8; 32]>().prop_map(|hash| {
        let bytes = [&[1_u8, 0x70, 0x12, 0x20][..], &hash].concat();
        RemovalTarget::Ipfs(Cid::try_from(&bytes[..]).unwrap())
    });
    // Texts of 43 characters are among them, as ids of blobs are.
    let inline = prop::collection::vec(any::<u8>(), 20..24).prop_map(|held| {
        let length = u8::try_from(held.len()).unwrap();
        RemovalTarget::Ipfs(
            Cid::try_from(&[&[1, 0x55, 0, length][..], &held].concat()[..]).unwrap(),
        )
    });
    prop_oneof![content().prop_map(RemovalTarget::Walrus), cid, inline]
}

fn content() -> impl Strategy<Value = ContentId> {
    let blob = any::<[u8; 32]>().prop_map(BlobId::from_bytes);
    (blob, 1u16..100, 0u16..100).prop_map(|(blob, start, more)| {
        let patch = QuiltPatchId::new(blob, start, start + more);
        patch.map_or(ContentId::Blob(blob), ContentId::Patch)
    })
}

proptest! {
    #[test]
    fn removal_target_round_trips(content in removable()) {
        prop_assert_eq!(RemovalTarget::named(&content.to_string()), Ok(content));
    }

    #[test]
    fn no_bytes_make_the_reader_panic_and_how_they_come_does_not_matter(
        bytes: Vec<u8>,
        cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..4),
    ) {
        let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(bytes.len() + 1)).collect();
        cuts.sort_unstable();
        let mut reader = DenylistReader::default();
        let mut from = 0;
        for to in cuts.into_iter().chain([bytes.len()]) {
            reader.push(&bytes[from..to]).unwrap();
            from = to;
        }
        prop_assert_eq!(reader.end().unwrap(), read(&bytes));
    }

    #[test]
    fn any_line_parses_or_is_reported(
        lines in prop::collection::vec("!?(//|/ipfs/|/cdn/|/walrus/|https://a/v1/blobs/)?([!-~]{0,60}|[0-9]{60,80})( .{0,20})?", 0..8),
    ) {
        let list = read(lines.join("\n").as_bytes());
        prop_assert!(list.damaged >= list.damaged_lines.len() as u64);
        prop_assert!(list.damaged_lines.iter().all(|it| (1..=list.lines).contains(&it.number)));
    }

    #[test]
    fn denylist_round_trips(
        named in prop::collection::btree_map(removable(), "([^#\\s\\p{C}]\\P{C}{0,20})?", 0..8),
    ) {
        let written: String =
            named.iter().map(|(content, reason)| format!("{}\n", Denylist::line(content, reason))).collect();
        let list = read(written.as_bytes());
        let words = |text: &String| text.split_whitespace().collect::<Vec<_>>().join(" ");
        let expected: BTreeMap<_, _> =
            named.iter().map(|(it, reason)| (it.clone(), words(reason))).collect();
        let denied: BTreeMap<_, _> =
            list.denied().map(|(it, reason)| (it, reason.to_owned())).collect();
        prop_assert_eq!((list.damaged, denied), (0, expected));
    }

    #[test]
    fn content_is_named_by_every_path_that_leads_to_it(content in content()) {
        let mut forms = vec![
            format!("{content}"),
            format!("/walrus/{content}"),
            format!("/walrus/{content}/*"),
            format!("/cdn/{content}"),
            format!("https://cdn.example:8443/cdn/{content}?download#top"),
            format!("/v1/blobs/{content}"),
            format!("http://[::1]:9000/v1/blobs/{content}"),
        ];
        if let ContentId::Patch(patch) = content {
            forms.push(format!("/v1/blobs/by-quilt-patch-id/{patch}"));
            forms.push(format!("https://a.example/v1/blobs/by-quilt-patch-id/{patch}"));
        }
        for form in forms {
            let list = read(form.as_bytes());
            prop_assert_eq!(blocks(&list), [(content, "")], "{}", form);
        }
    }
}

#[test]
fn a_decimal_id_is_the_same_entry_as_its_base64url_form() {
    let decimal = "115266429928251495341554418733506437537355316002977678939293217155078572499932";
    let id: ContentId = "3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4".parse().unwrap();
    for (text, reason) in [
        (decimal.to_owned(), ""),
        (format!("=\"{decimal}\""), ""),
        (format!("{id}\n{decimal} spam"), "spam"),
        (format!("/walrus/{decimal}/*"), ""),
        (format!("https://a.example/cdn/{decimal}?download"), ""),
        (format!("/v1/blobs/{decimal}"), ""),
        (format!("id,blob_id,reason\n5,{decimal},case 2027"), "case 2027"),
    ] {
        let list = read(text.as_bytes());
        assert_eq!((blocks(&list), list.damaged), (vec![(id, reason)], 0), "{text}");
    }
    assert_eq!(read(format!("{id}\n!{decimal}").as_bytes()).denies(), 0);
    let rounded = format!("115266429928251{}", "0".repeat(63));
    for rest in [format!(" see {decimal}"), format!(",{rounded}")] {
        let list = read(format!("{}{rest}", blob(1)).as_bytes());
        assert_eq!(list.damaged_lines[0].problem, InvalidLine::IdInReason, "{rest}");
    }
}

#[test]
fn a_plain_list_has_ids_reasons_remarks_and_blank_lines() {
    let text = format!(
        "\u{feff}# ours\r\n{}\r\n\r\n  {}\t court   order #12 \r\n{} # again\n{PATCH}",
        blob(1),
        blob(2),
        blob(1)
    );
    let list = read(text.as_bytes());
    let patch = PATCH.parse().unwrap();
    let expected = [(blob(1), ""), (blob(2), "court order #12"), (patch, "")];
    assert_eq!(blocks(&list), expected);
    assert_eq!((list.lines, list.damaged), (6, 0));
}

#[test]
fn compact_denylist_yields_walrus_and_ipfs_ids_and_counts_the_rest() {
    let text = format!(
        "version: 1\nname: IPFSCorp\nauthor: abuse@example.com\nhints:\n  gateway_status: 410\n---\n\
         # by CID\n\
         /ipfs/bafybeihvvulpp4evxj7x7armbqcyg6uezzuig6jp3lktpbovlqfkuqeuoq gateway_status:451\n\
         /ipfs/QmdWFA9FL52hx3j9EJZPQP1ZUH8Ygi5tLCX2cRDs6knSf8/*\n\
         !/ipfs/QmdWFA9FL52hx3j9EJZPQP1ZUH8Ygi5tLCX2cRDs6knSf8/not%20this\n\
         /ipns/domain.example\n\
         ipns://k51qzi5uqu5dhmzyv3zac033i7rl9hkgczxyl81lwoukda2htteop7d3x0y1mf\n\
         //QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM\n\
         //d9d295bde21f422d471a90f2a37ec53049fdf3e5fa3ee2e8f20e10003da429e7\n\
         bafybeiefwqslmf6zyyrxodaxx4vwqircuxpza5ri45ws3y5a62ypxti42e\n\
         https://ipfs.io/ipfs/QmUboz9UsQBDeS6Tug1U8jgoFkgYxyYood9NDyVURAY9pK\n\
         /walrus/{} reason=dmca\n",
        blob(1)
    );
    let list = read(text.as_bytes());
    assert_eq!(list.not_served, NotServed { ipfs: 1, ipns: 2, hashed: 2 });
    assert_eq!(list.not_served.count(), 5);
    assert_eq!(blocks(&list)[0], (blob(1), "reason=dmca"));
    let mut named = cids(&list);
    named.sort_unstable();
    let expected = [
        "bafybeic5bbjj5fsqxfmwztopfmevtdwrqvqgfxck77ulbyshijft63zoaa",
        "bafybeiefwqslmf6zyyrxodaxx4vwqircuxpza5ri45ws3y5a62ypxti42e",
        "bafybeihbkr5zbiizjfgeiuudr66gsxwvu5jfv7rznw5spttzgnmjrgsip4",
        "bafybeihvvulpp4evxj7x7armbqcyg6uezzuig6jp3lktpbovlqfkuqeuoq",
    ];
    assert_eq!(named, expected);
    assert_eq!((list.lines, list.damaged), (17, 0), "{:?}", list.damaged_lines);
}

#[test]
fn the_last_line_on_an_id_counts() {
    let (one, two) = (blob(1), blob(2));
    let list = read(format!("{one}\n!/cdn/{one}\n!{two}\n{two} after all\n").as_bytes());
    assert_eq!((blocks(&list), list.allowed), (vec![(two, "after all")], 2));
}

#[test]
fn malformed_lines_are_reported_with_line_numbers_and_a_remedy() {
    let object = "/v1/blobs/by-object-id/0x2a";
    let text = format!(
        "{one}\nshort\n{one}x because\n/cdn/{one}/a/b.txt\n{object}\n/v1/blobs/{one}/byte-range\n\
         ftp://a/{one}\n/walrus/{one} \u{1}\n{one} {long}\n",
        one = blob(1),
        long = "x".repeat(501)
    );
    let mut bytes = text.into_bytes();
    bytes.extend_from_slice(b"\xff\xfe\n");
    let list = read(&bytes);
    let told: Vec<_> = list.damaged_lines.iter().map(|it| (it.number, &it.problem)).collect();
    assert!(matches!(told[..2], [(2, InvalidLine::Id(_)), (3, InvalidLine::Id(_))]), "{told:?}");
    let expected = [
        (4, &InvalidLine::FileName),
        (5, &InvalidLine::Object),
        (6, &InvalidLine::Unknown),
        (7, &InvalidLine::Unknown),
        (8, &InvalidLine::Control),
        (9, &InvalidLine::LongReason { count: 501 }),
        (10, &InvalidLine::NotUtf8),
    ];
    assert_eq!(told[2..], expected);
    assert_eq!((list.damaged, list.damaged_lines[0].text.as_str()), (9, "short"));
}

#[test]
fn header_is_skipped_without_dropping_any_id() {
    let one = blob(1);
    let list = read(format!("name: x\ndescription: >\n  many words\n---\n{one}\n").as_bytes());
    assert_eq!((blocks(&list), list.damaged, list.lines), (vec![(one, "")], 0, 5));
    let list = read(format!("{one}\n---\n{}\n", blob(2)).as_bytes());
    assert_eq!((list.blocks.len(), list.damaged), (2, 1), "they were items");
    assert_eq!(list.damaged_lines[0].problem, InvalidLine::Mark);
    let list = read(format!("version: 2\n---\n{one}\n").as_bytes());
    let told = &list.damaged_lines[0];
    assert_eq!((told.number, &told.problem), (1, &InvalidLine::Version));
    assert_eq!(list.damaged, 1);
    let long = "x: y\n".repeat(MAX_HEADER / 5 + 1);
    let list = read(format!("{long}---\n{one}\n").as_bytes());
    assert_eq!(list.damaged_lines.len(), MAX_TOLD);
    assert_eq!(list.damaged, list.lines - 1);
}

/// Rows of ids 1 to 3, whichever way they are written.
fn names_three(list: &Denylist) -> bool {
    list.damaged == 0 && list.blocks.keys().copied().eq([blob(1), blob(2), blob(3)])
}

#[test]
fn ids_are_found_however_people_save_them() {
    let (one, two, three) = (blob(1), blob(2), blob(3));
    let lists = [
        format!("{one} {two} {three}"),
        format!("{one}, {two}; {three}\n"),
        format!("{one}\r{two}\r{three}\r"),
        format!("{one}\t{two}\n{three}\n"),
        format!("\"{one}\"\n'{two}'\n\u{a0}{three}\u{200b}\n"),
        format!("ID\n{one}\n{two}\n{three}\n"),
        format!(
            "https://a.example/cdn/{one}\nhttp://[::1]:31415/v1/blobs/{two}\na.example/cdn/{three}"
        ),
        format!("Blobs to take down\n\nblob_id,size\n{one},1\n{two},2\n{three},3\n,\n"),
        format!("sep=;\r\nNr;Blob ID\r\n1;{one}\r\n2;{two}\r\n3;{three}\r\n;\r\n"),
        format!("url,blob_id\n/cdn/{one},{one}\n/cdn/{two},{two}\n/cdn/{three},{three}\n"),
        format!("id|size\n{one}|1\n{two}|2\n{three}|3\n"),
        format!("ticket,id\n#1,{one}\n# a comment\n#2,{two}\n3,{three}\n"),
        format!("#ticket;id\n#1;{one}\n2;{two}\n#3;{three}\n"),
        format!("id,why\n#{},lifted\n{one},a\n{two},b\n{three},c\n", blob(4)),
        format!("#,Blob ID,Why\n1,{one},a\n2,{two},b\n3,{three},c\n"),
        format!("=\"{one}\"\n{two}=\n\u{200e}\n\u{200e}{three}\n\u{1a}"),
        format!("{one}\0{two}\0{three}\0"),
    ];
    for list in lists {
        let read = read(list.as_bytes());
        assert!(names_three(&read), "{list:?}: {read:?}");
    }
    let text = format!("\u{feff}{one}\r\n{two}\r\n{three}\r\n");
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(names_three(&read(&utf16)));
}

#[test]
fn reason_comes_from_its_own_column_or_from_all_other_columns() {
    let (one, two) = (blob(1), blob(2));
    let list = read(
        format!("blob_id,note,size\n{one},\"front page, \"\"0\"\"\",5\n{two},,7\n").as_bytes(),
    );
    assert_eq!(blocks(&list), [(one, "front page, \"0\""), (two, "")]);
    let list = read(format!("{one};court order;2026-12-01\n\"{two}\",\"#12\"\n").as_bytes());
    assert_eq!(blocks(&list), [(one, "court order, 2026-12-01"), (two, "#12")]);
}

#[test]
fn an_id_never_becomes_a_reason() {
    let (one, two) = (blob(1), blob(2));
    let damaged: String = two.to_string().chars().skip(1).collect();
    for (list, problem) in [
        (format!("{one} and {two}"), InvalidLine::IdInReason),
        (format!("{one} {damaged}"), InvalidLine::IdInReason),
        (format!("{one} because of ({two})"), InvalidLine::IdInReason),
        (format!("{one},id={two}.jpg"), InvalidLine::IdInReason),
        (format!("!{one} !{two}"), InvalidLine::IdInReason),
        (format!("- {one}"), InvalidLine::Column),
        (format!("court order,{one}"), InvalidLine::Column),
        (format!("{one},\"two\nlines"), InvalidLine::Quote),
    ] {
        let read = read(list.as_bytes());
        assert_eq!(read.damaged_lines[0].problem, problem, "{list}");
        assert!(read.blocks.is_empty(), "{list}");
    }
    let list = read(format!("blob_id,replaces\n{one},{two}\n").as_bytes());
    assert_eq!((list.damaged_lines[0].number, list.blocks.len()), (2, 0));
}

#[test]
fn blank_or_fully_malformed_text_is_not_a_list() {
    for text in
        ["", "\n \r\n", ";;\n", "id,reason\n", "<html>\n# nothing\n", "id,reason\nshort,why\n"]
    {
        assert!(read(text.as_bytes()).is_none(), "{text:?}");
    }
    let one = blob(1).to_string();
    for text in ["# nothing\n", "version: 1\n---\n", one.as_str(), "!/cdn/x\n/ipns/x"] {
        assert!(!read(text.as_bytes()).is_none(), "{text:?}");
    }
}

const CID: &str = "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu";

#[test]
fn content_of_ipfs_is_named_by_every_spelling_of_its_cid() {
    let old = "QmYzfKSE55XCjD1MW128RfciAf2DViABhEiXfgVFMabSjN";
    let hex = "f017012209e51a0f5721caad1749075789fd4c7e1c94e7279a8db358ff54a63ea91f7db7d";
    let upper = CID.to_uppercase();
    for cid in [CID, old, hex, upper.as_str()] {
        for form in [
            cid.to_owned(),
            format!("\"{cid}\""),
            format!("ipfs://{cid}"),
            format!("/ipfs/{cid}"),
            format!("/ipfs/{cid}/*"),
            format!("/cdn/{cid}"),
            format!("https://cdn.example:8443/ipfs/{cid}/?filename=a.pdf#top"),
            format!("gateway.example/ipfs/{cid}"),
            format!("https://gateway.ipfs.io/ipfs/{cid}"),
        ] {
            let named = RemovalTarget::named(&form).unwrap();
            assert_eq!(named.to_string(), CID, "{form}");
            assert_eq!(cids(&read(form.as_bytes())), [CID], "{form}");
            assert_eq!(ContentId::named(&form), Err(InvalidLine::Ipfs), "{form}");
        }
    }
    for form in [format!("https://{CID}.ipfs.dweb.link/"), format!("{CID}.ipfs.localhost:8080/?x")]
    {
        assert_eq!(RemovalTarget::named(&form).unwrap().to_string(), CID, "{form}");
    }
    let on_edge = format!("https://cdn.ipfs.example/cdn/{}", blob(1));
    assert_eq!(ContentId::named(&on_edge), Ok(blob(1)));
    let list = read(format!("/ipfs/{old} why\n!{CID}\n{} {CID}\n", blob(1)).as_bytes());
    assert_eq!((list.allowed, list.denies()), (1, 2));
    assert_eq!(cids(&list), [CID]);
}

#[test]
fn no_cid_is_lost_behind_another_one() {
    let other = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq";
    let lost = [
        (format!("{CID} and {other}"), InvalidLine::IdInReason),
        (format!("{CID},ipfs://{other},dmca"), InvalidLine::IdInReason),
        (format!("{CID} because of {}", blob(1)), InvalidLine::IdInReason),
        (format!("!{CID} !{other}"), InvalidLine::IdInReason),
        (format!("dmca,{other}\nid,reason\n{CID},dmca"), InvalidLine::Column),
    ];
    for (text, problem) in lost {
        let list = read(text.as_bytes());
        assert_eq!(list.damaged_lines.first().map(|it| &it.problem), Some(&problem), "{text}");
    }
    // These are words: the same once more, and where a copy of a blob is.
    let list = read(format!("{CID} see ipfs://{CID}\n{} a copy of {CID}\n", blob(1)).as_bytes());
    assert_eq!((list.damaged, list.denies()), (0, 2), "{:?}", list.damaged_lines);
    assert_eq!(ContentId::all_named(&format!("{} {CID}", blob(1))), None);
    let two = format!("{};{}", blob(1), blob(2));
    assert_eq!(ContentId::all_named(&two), Some(vec![blob(1), blob(2)]));
}

#[test]
fn ipfs_subpath_matches_nothing_and_a_malformed_cid_is_reported() {
    for form in ["/ipfs/CID/a.txt", "ipfs://CID/a/b", "https://a.example/cdn/CID/a%20b?x"] {
        let form = form.replace("CID", CID);
        assert_eq!(RemovalTarget::named(&form), Err(InvalidLine::IpfsPath), "{form}");
        assert_eq!(read(form.as_bytes()).not_served.ipfs, 1, "{form}");
    }
    let cut = CID.get(..CID.len() - 2).unwrap();
    for form in [cut.to_owned(), format!("/ipfs/{cut}"), "ipfs://x/a".to_owned()] {
        assert!(matches!(RemovalTarget::named(&form), Err(InvalidLine::Cid(_))), "{form}");
        assert_eq!(read(form.as_bytes()).damaged, 1, "{form}");
    }
}
