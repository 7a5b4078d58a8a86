//! A vault that is created without settings keeps its files secret, and the CLI says when that ends.

use serde_json::Value;
use wcdn_tests::uploader::fleet;

use crate::{
    cli::transfers::User,
    names::{assert_leads, assert_refused},
};

#[tokio::test]
async fn files_are_secret_until_a_command_says_that_they_are_public() {
    let (fleet, owner) = fleet(|topology| topology.regions = 1).await;
    let user = User::of(&fleet);
    let says_public = async |line: &str| user.succeed(line).await.1.contains(" public: anyone");
    let stored = async |file: &Value| {
        let url = fleet.edge(0, &format!("/cdn/{}", file["blobId"].as_str().unwrap()));
        fleet.client.get(&url).await.body
    };
    for name in ["a.txt", "b.txt", "c.txt"] {
        user.write(name, format!("content of {name}"));
    }
    assert!(!says_public("vaults create docs").await);
    user.succeed("upload a.txt b.txt --vault docs --wait").await;
    assert_refused(&fleet, "/cdn/n/docs/a.txt", "ACCESS_DENIED").await;
    assert!(stored(&owner.file("docs%2Fa.txt").await).await.starts_with(b"age-encryption.org"));

    assert!(says_public("vaults create open --access public").await);
    assert!(says_public("files move docs/b.txt open/ --wait").await);
    assert!(!says_public("files move open/b.txt open/renamed.txt --wait").await);
    assert_leads(&fleet, "/cdn/n/open/renamed.txt", "content of b.txt").await;

    let (shown, notices) = user.succeed("vaults update docs --access public --wait").await;
    let first = "wcdn: vault docs is public: anyone can download its 1 existing file";
    assert!(notices.starts_with(first), "{notices}");
    assert!(shown.contains("\nencrypt uploads no\n"), "{shown}");
    assert_leads(&fleet, "/cdn/n/docs/a.txt", "content of a.txt").await;
    user.succeed("upload c.txt --vault docs --wait").await;
    assert_eq!(stored(&owner.file("docs%2Fc.txt").await).await, "content of c.txt");
    assert!(!says_public("files move docs/c.txt open/").await);
}
