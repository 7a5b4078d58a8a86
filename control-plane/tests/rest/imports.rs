//! Denylists.

use serde_json::{Value, json};
use wcdn_proto::BlobId;

use crate::stage::{Answer, Stage, blob};

const PATCH: &str = "6XUOE-Q5-nAXHRifN6n9nomVDtHZQbGuAkW3PjlBuKoBAQDQAA";

/// Content of IPFS, and what edges know it by.
const CID: &str = "bafybeihvvulpp4evxj7x7armbqcyg6uezzuig6jp3lktpbovlqfkuqeuoq";
const OF_CID: &str = "MbsMqRUQkTy0xh9vlrkA31OM4SuRLvEVOIObH1WXFD8";

async fn import(stage: &Stage, query: &str, list: &str) -> Answer {
    let path = format!("/blocks/import{query}");
    stage.ask("POST", &path).body(list.to_owned(), "text/plain; charset=utf-8").send().await
}

/// What is withheld, each with its reason.
async fn blocks(stage: &Stage) -> Vec<(String, Value)> {
    let page = stage.ask("GET", "/blocks?limit=1000").send().await.json();
    let items = page["items"].as_array().unwrap().iter();
    items.map(|it| (it["id"].as_str().unwrap().to_owned(), it["reason"].clone())).collect()
}

#[tokio::test]
async fn what_a_list_names_is_withheld_and_the_same_list_again_is_no_change() {
    let stage = Stage::begin().await;
    let block = stage.ask("PUT", &format!("/blocks/{}", blob(3))).json(&json!({"reason": "first"}));
    assert_eq!(block.send().await.status, 202);
    let list = format!(
        "version: 1\nauthor: a@example.com\n---\n# ours\n/walrus/{}/* court order\n/cdn/{PATCH}\n{} second\n\
         !{}\n/ipfs/{CID}\n/ipfs/{CID}/a/path\n/ipns/a.example\n\
         //QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM\n",
        blob(1),
        blob(3),
        blob(4)
    );
    let dry = import(&stage, "?dryRun=true", &list).await;
    let mut expected = json!({
        "changes": [], "lines": 12, "blocked": 3, "already": 1, "allowed": 1,
        "notServed": {"ipfs": 1, "ipns": 1, "hashed": 1}, "damaged": 0, "damagedLines": [],
    });
    assert_eq!((dry.status.as_u16(), dry.json()), (200, expected.clone()));
    assert_eq!(blocks(&stage).await.len(), 1);
    let done = import(&stage, "?reason=a%20list", &list).await;
    assert_eq!(done.status, 202);
    let changes = done.json()["changes"].clone();
    assert_eq!(changes.as_array().map(Vec::len), Some(1));
    assert_eq!((&changes[0]["kind"], &changes[0]["ids"]), (&json!("block"), &json!(3)));
    let mut withheld = vec![
        (blob(1), json!("court order")),
        (blob(3), json!("first")),
        (PATCH.to_owned(), json!("a list")),
        (OF_CID.to_owned(), json!("a list")),
    ];
    withheld.sort_by(|a, b| a.0.cmp(&b.0));
    let mut found = blocks(&stage).await;
    found.sort_by(|a, b| a.0.cmp(&b.0));
    assert_eq!(found, withheld);
    let again = import(&stage, "", &list).await;
    (expected["blocked"], expected["already"]) = (json!(0), json!(4));
    assert_eq!((again.status.as_u16(), again.json()), (200, expected));
    let audit = stage.ask("GET", "/audit?action=block").send().await.json();
    let entries = audit["items"].as_array().unwrap();
    assert_eq!(entries.len(), 2, "one of each change");
    let detail = &entries[0]["detail"];
    assert_eq!((&detail["ids"], &detail["list"]), (&json!(3), &json!(true)));
    assert!(detail["some"].as_array().unwrap().contains(&json!(CID)), "as it was named: {detail}");
    assert_eq!(detail["reasons"], json!(["a list", "court order"]));
    let table = format!("id,reason\n{},spam\n", blob(5));
    let asking = stage.ask("POST", "/blocks/import?dryRun=true").body(table, "text/csv");
    assert_eq!(asking.send().await.json()["blocked"], 1);
}

#[tokio::test]
async fn a_damaged_list_is_refused_line_by_line_unless_such_lines_are_left_out() {
    let stage = Stage::begin().await;
    let list = format!("{}\nshort\n/cdn/{}/a.txt\n", blob(1), blob(2));
    let refused = import(&stage, "", &list).await;
    assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
    let fields = refused.json()["error"]["fields"].clone();
    assert_eq!((&fields[0]["field"], &fields[1]["field"]), (&json!("line 2"), &json!("line 3")));
    assert!(fields[1]["problem"].as_str().unwrap().contains("by its own ID"), "{fields}");
    assert!(blocks(&stage).await.is_empty());
    let taken = import(&stage, "?lenient=true", &list).await;
    assert_eq!(taken.status, 202);
    let told = taken.json();
    assert_eq!((&told["blocked"], &told["damaged"]), (&json!(1), &json!(2)));
    assert_eq!(told["damagedLines"][0]["text"], "short");
}

#[tokio::test]
async fn a_list_is_text_of_somebody_who_may_block() {
    let stage = Stage::begin().await;
    let json = stage.ask("POST", "/blocks/import").json(&json!({"ids": [blob(1)]})).send().await;
    assert_eq!((json.status.as_u16(), json.code()), (415, "MEDIA_TYPE_UNSUPPORTED".into()));
    let large = import(&stage, "", &"#\n".repeat(5 << 20)).await;
    assert_eq!((large.status.as_u16(), large.code()), (413, "BODY_TOO_LARGE".into()));
    let reader = stage.make("reader", &["blocks:read"]).await;
    let asking = stage.ask("POST", "/blocks/import").header("x-api-key", &reader);
    let refused = asking.body(blob(1), "text/plain").send().await;
    assert_eq!((refused.status.as_u16(), refused.code()), (403, "SCOPE_MISSING".into()));
    let empty = import(&stage, "", "").await;
    assert_eq!((empty.status.as_u16(), empty.code()), (400, "INVALID_REQUEST".into()));
    let blank = import(&stage, "", "\n# nothing\n").await;
    assert_eq!((blank.status.as_u16(), &blank.json()["lines"]), (200, &json!(2)));
}

#[tokio::test]
async fn a_list_is_as_many_changes_as_its_ids_need_and_none_if_there_is_no_room() {
    let stage = Stage::with(|config| config.limits.max_blocks = 20_100).await;
    let id = |n: u32| {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_le_bytes());
        BlobId::from_bytes(bytes)
    };
    let list = |ids: std::ops::Range<u32>| ids.map(|n| format!("{}\n", id(n))).collect::<String>();
    let refused = import(&stage, "", &list(0..20_101)).await;
    assert_eq!((refused.status.as_u16(), refused.code()), (409, "TOO_MANY_BLOCKS".into()));
    assert!(blocks(&stage).await.is_empty(), "nothing was done");
    let done = import(&stage, "", &list(0..20_100)).await.json();
    let ids: Vec<_> = done["changes"].as_array().unwrap().iter().map(|it| &it["ids"]).collect();
    assert_eq!(ids, [10_000, 10_000, 100]);
    let audit = stage.ask("GET", "/audit?action=block&outcome=done").send().await.json();
    assert_eq!(audit["items"].as_array().map(Vec::len), Some(3), "one of each change");
    let more = import(&stage, "", &list(20_000..20_101)).await;
    assert_eq!(more.code(), "TOO_MANY_BLOCKS");
    let known = import(&stage, "", &list(0..20_100)).await.json();
    assert_eq!((&known["blocked"], &known["already"]), (&json!(0), &json!(20_100)));
}
