//! The origins: shown, replaced, added to, and never over somebody else's change.

use serde_json::json;
use wcdn_proto::pb::edge::v1::{Origin, OriginPool};

use super::{control_plane::ControlPlane, program::Shell};

fn origin(name: &str, trusted: bool) -> Origin {
    let url = format!("https://{name}.example");
    Origin { name: name.into(), url, trusted, ..Origin::default() }
}

fn pool(origins: Vec<Origin>) -> OriginPool {
    OriginPool { revision: 3, origins, ..OriginPool::default() }
}

async fn control_plane() -> ControlPlane {
    let control_plane = ControlPlane::start().await;
    control_plane.state().pool = pool(vec![origin("a", true)]);
    control_plane
}

fn names(control_plane: &ControlPlane) -> Vec<String> {
    control_plane.state().pool.origins.iter().map(|origin| origin.name.clone()).collect()
}

#[tokio::test]
async fn origins_are_printed_with_their_revision() {
    let control_plane = control_plane().await;
    let shell = Shell::of(&control_plane);
    let expected = "\
NAME  KIND        TRUSTED  WEIGHT  EJECTED  URL
a     aggregator  yes      100     no       https://a.example
1 origin; revision 3
";
    assert_eq!(shell.run("origins get").await.done(), expected);
    let document = json!({
        "revision": 3,
        "origins": [{ "name": "a", "url": "https://a.example", "trusted": true }],
    });
    assert_eq!(shell.run("origins get --json").await.json(), document);
    control_plane.state().pool = OriginPool::default();
    let none = "no origin pool is set; each edge uses the origins in its own configuration\n";
    assert_eq!(shell.run("origins get").await.done(), none);
}

#[tokio::test]
async fn one_is_added_and_removed() {
    let control_plane = control_plane().await;
    let shell = Shell::of(&control_plane);
    let printed = shell.run("origins add b https://b.example --trusted --weight 7").await.done();
    assert_eq!(
        printed,
        "Origin update accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let heavy = Origin { weight: 7, ..origin("b", true) };
    assert_eq!(control_plane.state().pool.origins, [origin("a", true), heavy]);
    shell.run("origins add a https://p.example --publisher").await.done();
    assert_eq!(control_plane.state().pool.publishers[0].url, "https://p.example");
    let printed = shell.run("origins remove a --json").await.json();
    assert_eq!(printed["change"]["kind"], "origins");
    assert_eq!(printed["pool"]["revision"], 6);
    assert_eq!(names(&control_plane), ["b"]);
}

#[tokio::test]
async fn the_first_that_is_added_comes_with_a_warning() {
    let control_plane = ControlPlane::start().await;
    let ran = Shell::of(&control_plane).run("origins add b https://b.example").await;
    let told = "wcdn: warning: no origin pool was set before; edges will now ignore the origins in their own \
                configuration and use only b\n";
    assert_eq!((ran.code, ran.stderr.as_str()), (Some(0), told));
    assert_eq!(names(&control_plane), ["b"]);
}

#[tokio::test]
async fn what_was_printed_and_edited_is_set_again() {
    let control_plane = control_plane().await;
    let shell = Shell::of(&control_plane);
    let printed = shell.run("origins get --json").await.done();
    shell.file("pool.json", &printed.replace("\"a\"", "\"z\""));
    control_plane.tell(vec![]);
    let set = shell.run("origins set pool.json --wait").await.done();
    assert_eq!(
        set,
        "Not confirmed: no edge was connected\nTo check the edges, run: wcdn edges receipt chg_1\n"
    );
    assert_eq!(names(&control_plane), ["z"]);
    let again = shell.run("origins set pool.json").await.failed(1);
    assert_eq!(
        again,
        "revision 3 was replaced, the present one is 4 (ABORTED); another client made a change at the same time; \
         fetch the latest version and try again"
    );
}

#[tokio::test]
async fn one_is_ejected_weighed_trusted_and_returned() {
    let control_plane = control_plane().await;
    control_plane.state().pool = pool(vec![origin("a", true), origin("b", false)]);
    let shell = Shell::of(&control_plane);
    shell.run("origins weight b 250").await.done();
    shell.run("origins trust b").await.done();
    shell.run("origins trust a --off").await.done();
    shell.run("origins eject b --reason slow").await.done();
    shell.run("origins eject b").await.done();
    let b = Origin { weight: 250, ejected: true, reason: "slow".into(), ..origin("b", true) };
    assert_eq!(control_plane.state().pool.origins, [origin("a", false), b.clone()]);
    let printed = shell.run("origins get --json").await.json();
    assert_eq!(
        printed["origins"][1],
        json!({
            "name": "b", "url": "https://b.example", "trusted": true, "weight": 250,
            "ejected": true, "reason": "slow",
        })
    );
    shell.run("origins return b").await.done();
    let returned = Origin { ejected: false, reason: String::new(), ..b };
    assert_eq!(control_plane.state().pool.origins[1], returned);
    control_plane.state().pool.origins[1].automatic = true;
    shell.run("origins eject b").await.done();
    let taken_over = control_plane.state().pool.origins[1].clone();
    assert!(!taken_over.automatic && taken_over.reason == "by hand", "{taken_over:?}");
}

#[tokio::test]
async fn a_change_that_came_between_is_not_undone_and_one_of_one_origin_is_made_anew() {
    let control_plane = control_plane().await;
    control_plane.state().rivals = 3;
    let shell = Shell::of(&control_plane);
    shell.run("origins add b https://b.example").await.done();
    assert_eq!(
        (names(&control_plane), control_plane.state().pool.revision),
        (vec!["a".into(), "b".into()], 7)
    );
    control_plane.state().rivals = usize::MAX;
    let told = shell.run("origins remove b").await.failed(1);
    assert!(told.contains("(ABORTED); another client made a change at the same time"), "{told}");
    assert_eq!(names(&control_plane), ["a", "b"]);
}

#[tokio::test]
async fn what_makes_no_sense_is_not_sent() {
    let control_plane = control_plane().await;
    let shell = Shell::of(&control_plane);
    shell.file("list.json", "[]");
    shell.file("extra.json", r#"{"revision":3,"origins":[],"more":1}"#);
    let expected = [
        ("add a https://c.example", 1, "origin a already exists with URL https://a.example"),
        ("remove b", 1, "origin b not found; run `wcdn origins list` to list origins"),
        ("remove a", 1, "cannot remove a, because it is the only origin; add another origin first"),
        ("eject a", 1, "cannot remove a, because it is the only origin; add another origin first"),
        ("return a --publisher", 1, "origin a not found; run `wcdn origins list` to list origins"),
        ("refresh missing.json", 2, "cannot read origins from missing.json: "),
        (
            "add c c.example",
            2,
            "invalid origin URL \"c.example\": expected http://host or https://host",
        ),
        ("add c ftp://c", 2, "invalid origin URL \"ftp://c\""),
        (
            "set list.json",
            2,
            "list.json is not in the format that `wcdn origins export --json` prints: ",
        ),
        (
            "set extra.json",
            2,
            "extra.json is not in the format that `wcdn origins export --json` prints: ",
        ),
        ("set missing.json", 2, "cannot read origins from missing.json: "),
    ];
    for (line, code, text) in expected {
        let told = shell.run(&format!("origins {line}")).await.failed(code);
        assert!(told.starts_with(text), "{line}: {told}");
    }
    assert_eq!(control_plane.state().asked, Vec::<String>::new());
}
