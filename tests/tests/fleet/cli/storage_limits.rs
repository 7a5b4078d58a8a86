//! The CLI's reports about renewal, and about files that exceed a size limit or a budget.

use serde_json::{Value, json};
use wcdn_proto::ByteSize;
use wcdn_tests::{bytes, uploader::fleet};

use crate::cli::transfers::User;

/// Creates an API key with these options, and returns its user.
async fn user_with_key(fleet: &wcdn_tests::Fleet, options: &str) -> User {
    let (key, _) = User::of(fleet).succeed(&format!("keys create limited {options} -q")).await;
    User::at(fleet.cluster.control_plane().unwrap().grpc, key.trim())
}

#[tokio::test]
async fn a_vault_renews_and_batches_unless_it_opts_out() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    for (arguments, is_on) in [("kept", true), ("temporary --renew=false --batch=false", false)] {
        let (stdout, stderr) = user.succeed(&format!("vaults create {arguments} --json")).await;
        let vault: Value = serde_json::from_str(&stdout).unwrap();
        assert_eq!([&vault["renew"], &vault["batch"]].map(Value::as_bool), [Some(is_on); 2]);
        assert_eq!(stderr.contains("each file disappears within"), !is_on, "{stderr}");
    }
}

#[tokio::test]
async fn turning_off_a_sites_renewal_is_reported() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    user.succeed("sites create shop").await;
    for (renew, is_reported) in [("--renew=false", true), ("--renew", false)] {
        let (_, stderr) = user.succeed(&format!("vaults update site-shop {renew}")).await;
        for warning in ["each file disappears within", "site \"shop\" goes offline"] {
            assert_eq!(stderr.contains(warning), is_reported, "{stderr}");
        }
        let report = user.run("doctor --json").await.stdout;
        let report = String::from_utf8_lossy(&report);
        assert_eq!(report.contains("vaults update site-shop --renew"), is_reported, "{report}");
    }
}

#[tokio::test]
async fn a_dry_run_fails_for_a_file_above_the_keys_size_limit() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let options = "--scope files:read --scope files:write --all-tenants --max-file 1KiB";
    let user = user_with_key(&fleet, options).await;
    user.succeed("vaults create media --access public --batch=false").await;
    user.write("dist/index.html", "<h1>Hello</h1>");
    user.write("dist/large.bin", bytes(1, 1_025));
    for command in ["upload dist/ --vault media", "deploy dist --site blog"] {
        let output = user.run(&format!("{command} --dry-run")).await;
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{command}: {stderr}");
        assert!(
            stderr.contains("large.bin: the file is too large; the maximum is 1 KiB"),
            "{stderr}"
        );
        user.succeed(&format!("{command} --dry-run --exclude large.bin")).await;
    }
}

#[tokio::test]
async fn a_file_that_can_never_be_stored_is_accepted_with_a_warning() {
    let (fleet, _) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.max_blob = ByteSize::new(1_024);
        topology.control.storing.max_frost_per_day = 1;
    })
    .await;
    let user = User::of(&fleet);
    user.succeed("vaults create media --access public --batch=false").await;
    user.write("small.bin", bytes(1, 1_024));
    user.write("large.bin", bytes(2, 1_025));
    for options in ["--dry-run", ""] {
        let command = format!("upload small.bin large.bin --vault media {options}");
        let (_, stderr) = user.succeed(&command).await;
        for warning in [
            "\"small.bin\" cannot be stored on Walrus: it costs about",
            "\"large.bin\" cannot be stored on Walrus: the publishers accept at most 1 KiB",
        ] {
            assert!(stderr.contains(warning), "{command}: {stderr}");
        }
    }
}

#[tokio::test]
async fn a_deploy_key_sees_that_its_site_renews() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    User::of(&fleet).succeed("sites create blog").await;
    let user = user_with_key(&fleet, "--scope sites:deploy --vault site-blog").await;
    user.write("dist/index.html", "<h1>Hello</h1>");
    let (stdout, _) = user.succeed("deploy dist --site blog").await;
    assert!(stdout.contains("renews automatically"), "{stdout}");
}

#[tokio::test]
async fn a_dry_run_warns_about_a_batch_above_the_budget() {
    let (fleet, _) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.max_frost_per_day = 6_000_000;
    })
    .await;
    let user = User::of(&fleet);
    user.succeed("vaults create media --batch --epochs 26 --access public").await;
    for seed in 0..20 {
        user.write(&format!("dist/{seed}.bin"), bytes(seed, 30_000));
    }
    let (_, stderr) = user.succeed("upload dist/ --vault media --dry-run").await;
    assert!(stderr.contains("a batch of these files cannot be stored on Walrus"), "{stderr}");
}

#[tokio::test]
async fn a_file_above_the_publishers_limit_is_stored_listed_and_downloaded_in_parts() {
    let (fleet, operator) = fleet(|topology| {
        topology.regions = 1;
        topology.max_body = 1 << 20;
        topology.control.storing.max_blob = ByteSize::mib(1);
        topology.control.uploads.part_size = ByteSize::mib(1);
    })
    .await;
    let user = User::of(&fleet);
    let read = |name: &str| std::fs::read(user.home.path().join(name)).unwrap();
    let content = |seed| bytes(seed, (1 << 20) + 100);
    user.write("video.bin", content(0));
    operator.has_vault(json!({"name": "tiny", "maxBytes": 1_024})).await;
    let rejected = user.run("upload video.bin --vault tiny --dry-run").await;
    assert_eq!(rejected.status.code(), Some(1), "{rejected:?}");

    user.succeed("vaults create media --access public --batch=false").await;
    let (_, estimate) = user.succeed("upload video.bin --vault media --dry-run").await;
    assert!(
        estimate.contains("in 2 blobs") && !estimate.contains("cannot be stored"),
        "{estimate}"
    );
    // The second export must notice the new version, although neither has a blob ID.
    for seed in [1, 2] {
        user.write("video.bin", content(seed));
        user.succeed("upload video.bin --vault media --wait").await;
        user.succeed("vaults export media --to copy --list list.csv").await;
        assert!(read("copy/video.bin") == content(seed));
        let file = operator.file("media%2Fvideo.bin").await;
        assert!(file["split"] == true && file["blobId"].is_null() && file["blobUrl"].is_null());
        let ids = [0, 1].map(|index| file["parts"][index]["blobId"].as_str().unwrap());
        assert!(String::from_utf8(read("list.csv")).unwrap().contains(&ids.join(" ")));
    }

    user.succeed("vaults create safe --encrypted --recovery-file recovery").await;
    user.succeed("upload video.bin --vault safe --encrypt --wait").await;
    user.succeed("download safe/video.bin --output decrypted.bin").await;
    assert!(read("decrypted.bin") == content(2));
    for vault in ["media", "safe"] {
        let line = format!("download {vault}/video.bin --range 1048570-1048580 -o -");
        assert_eq!(user.run(&line).await.stdout, content(2)[1_048_570..=1_048_580], "{vault}");
    }
}

#[tokio::test]
async fn a_dry_run_rejects_the_same_media_types_as_the_upload() {
    let (fleet, _) = fleet(|topology| {
        topology.regions = 1;
        topology.control.uploads.deny = vec!["image/svg+xml".parse().unwrap()];
        wcdn_tests::sites::configure(topology);
    })
    .await;
    let user = User::of(&fleet);
    user.write("dist/index.html", "<h1>home</h1>");
    user.write("dist/logo.png", "<svg></svg>");
    user.succeed("vaults create media --access public --batch=false").await;
    user.succeed("upload dist/index.html --vault media --dry-run").await;
    for line in [
        "upload dist/ --vault media --dry-run",
        "deploy dist --site www --dry-run",
        "upload dist/logo.png --vault media",
    ] {
        let output = user.run(line).await;
        let stderr = String::from_utf8_lossy(&output.stderr);
        let is_rejected = stderr.contains("the file type image/svg+xml");
        assert!(!output.status.success() && is_rejected, "{line}: {stderr}");
    }
}
