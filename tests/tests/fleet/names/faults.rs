//! Names while no control plane answers, while they move without a pause, and while somebody guesses them.

use std::{cell::Cell, net::Ipv4Addr};

use futures_util::{StreamExt as _, stream};
use http::{Method, StatusCode};
use serde_json::json;
use wcdn_tests::{
    client::{Client, Protocol},
    eventually,
};

use crate::{
    names::{assert_leads, assert_refused, changed, filled, signed_urls::link},
    uploads,
};

#[tokio::test]
async fn names_resolve_without_a_control_plane_even_after_a_restart() {
    let (mut fleet, owner) = uploads::fleet(|_| {}).await;
    for name in ["notes", "photos"] {
        owner.has_vault(json!({"name": name})).await;
    }
    // The file stays plain, because a restarted edge needs a control plane for the key of an encrypted one.
    filled(&fleet, &owner, "photos", &[("cat.txt", "a cat")]).await;
    changed(&fleet, &owner, (Method::PATCH, "/vaults/photos"), &json!({"access": "private"})).await;
    let cat = link(&owner, json!({"vault": "photos", "path": "cat.txt"})).await;
    assert_leads(&fleet, &cat, "a cat").await;
    let first = filled(&fleet, &owner, "notes", &[("a.txt", "first"), ("b.txt", "second")]).await;
    assert_leads(&fleet, "/cdn/n/notes/a.txt", "first").await;
    // Nobody asks for this name, nor for the other file, before the control plane is gone: edges have heard of both.
    let file = format!("/files/{}", first[0]["id"].as_str().unwrap());
    changed(&fleet, &owner, (Method::PATCH, &file), &json!({"name": "c.txt"})).await;

    fleet.stop_control_plane().await;
    for is_restarted in [false, true] {
        if is_restarted {
            fleet.restart_edge(0, |_| {}).await;
        }
        assert_leads(&fleet, "/cdn/n/notes/c.txt", "first").await;
        assert_leads(&fleet, "/cdn/n/notes/b.txt", "second").await;
        assert_leads(&fleet, &cat, "a cat").await;
        assert_refused(&fleet, "/cdn/n/photos/cat.txt", "ACCESS_DENIED").await;
        assert_refused(&fleet, &cat.replace("cat.txt", "dog.txt"), "ACCESS_DENIED").await;
        for unknown in ["/cdn/n/notes/unknown.txt", "/cdn/n/unknown/a.txt"] {
            assert_refused(&fleet, unknown, "NAME_UNRESOLVED").await;
        }
    }
    fleet.start_control_plane().await;
    for edge in 0..3 {
        let url = fleet.edge(edge, "/cdn/n/notes/unknown.txt");
        eventually("it is told that there is none", async || {
            fleet.client.get(&url).await.status == StatusCode::NOT_FOUND
        })
        .await;
    }
}

/// Number of callers that move the name at once.
const CALLERS: usize = 16;

#[tokio::test(flavor = "multi_thread")]
async fn a_name_that_moves_a_hundred_times_ends_everywhere_where_it_was_moved_last() {
    Box::pin(move_a_name(100)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_a_name_that_moves_a_thousand_times_ends_everywhere_where_it_was_moved_last() {
    Box::pin(move_a_name(1_000)).await;
}

async fn move_a_name(times: usize) {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "notes"})).await;
    for content in ["one", "two"] {
        filled(&fleet, &owner, "notes", &[("a.txt", content)]).await;
    }
    let (path, file) = ("/cdn/n/notes/a.txt", "/files/notes%2Fa.txt");
    let use_version = async |number: usize| {
        let asked = json!({"version": number}).to_string();
        let path = format!("{file}/current");
        let used = owner.ask(Method::PUT, &path, "application/json", asked).await;
        assert_eq!(used.status, StatusCode::OK, "{used:?}");
    };
    let is_over = Cell::new(false);
    let moving = async {
        let moves = stream::iter((0..times).map(|n| use_version(n % 2 + 1)));
        assert_eq!(moves.buffer_unordered(CALLERS).count().await, times);
        is_over.set(true);
    };
    let watching = async {
        while !is_over.get() {
            for edge in 0..3 {
                let reply = fleet.client.get(&fleet.edge(edge, path)).await;
                assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
                assert!(reply.body == "one" || reply.body == "two", "{reply:?}");
            }
        }
    };
    tokio::join!(moving, watching);
    fleet.operator().barrier().await;
    let last = owner.ask(Method::GET, file, "text/plain", "").await.json();
    let content = if last["version"] == 1 { "one" } else { "two" };
    assert_leads(&fleet, path, content).await;
}

#[tokio::test]
async fn the_later_of_two_racing_rollbacks_returns_a_change() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "notes"})).await;
    for content in ["one", "two"] {
        filled(&fleet, &owner, "notes", &[("a.txt", content)]).await;
    }
    let file = "/files/notes%2Fa.txt";
    let use_version = async |number: u8| {
        let body = json!({"version": number}).to_string();
        owner.ask(Method::PUT, &format!("{file}/current"), "application/json", body).await.json()
    };
    for _ in 0..20 {
        let (one, two) = tokio::join!(use_version(1), use_version(2));
        let current = owner.ask(Method::GET, file, "text/plain", "").await.json();
        let later = if current["version"] == 1 { one } else { two };
        assert!(later["change"]["id"].is_string(), "{later}");
    }
}

#[tokio::test]
async fn name_guessing_is_rate_limited_and_spares_the_control_plane() {
    const GUESSES: usize = 1_000;
    let (fleet, owner) = uploads::fleet(|topology| {
        topology.edge.limits.misses_per_client = 1;
        topology.edge.limits.miss_burst_per_client = 5;
    })
    .await;
    owner.has_vault(json!({"name": "notes"})).await;
    filled(&fleet, &owner, "notes", &[("a.txt", "words")]).await;
    assert_leads(&fleet, "/cdn/n/notes/a.txt", "words").await;
    let mut refused = 0;
    // On a busy host, one lookup at a time would stay below the rate limit.
    let guess = async |n| fleet.get(&format!("/cdn/n/notes/{n}.txt")).await;
    assert_eq!(guess(0).await.code(), "NAME_NOT_FOUND");
    for reply in stream::iter(1..GUESSES)
        .map(|n| Box::pin(guess(n)))
        .buffer_unordered(16)
        .collect::<Vec<_>>()
        .await
    {
        match reply.code().as_str() {
            "NAME_NOT_FOUND" => {}
            "RATE_LIMITED" => refused += 1,
            _ => panic!("{reply:?}"),
        }
    }
    // Lookups get ten times the miss limits: a burst of 50, and 10 more for each second that it took.
    assert!(GUESSES - refused >= 40, "{refused} were refused");
    assert!(refused > GUESSES / 2, "{refused} were refused");
    let asked = fleet.metric("wcdn_names_asked_total", "result=\"nothing\"").await;
    assert!((1.0..GUESSES as f64 / 2.0).contains(&asked), "{asked} questions");

    // What is known costs nothing, also that there is no such file; and others have a budget of their own.
    assert_leads(&fleet, "/cdn/n/notes/a.txt", "words").await;
    assert_refused(&fleet, "/cdn/n/notes/0.txt", "NAME_NOT_FOUND").await;
    let other = Client::at(Ipv4Addr::new(127, 0, 0, 2).into(), Protocol::Http1);
    let reply = other.get(&fleet.edge(0, "/cdn/n/notes/other.txt")).await;
    assert_eq!(reply.code(), "NAME_NOT_FOUND", "{reply:?}");
}
