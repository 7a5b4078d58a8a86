//! A receiver of webhooks is away for an hour, and the control plane is killed meanwhile: nothing is lost, and all of it comes in its order.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{
    control_plane::Seat,
    receiver::{Posted, Receiver},
    uploader::plain_vault,
};

use crate::uploads::{Uploader, fleet};

/// Longer than anything takes that is to happen.
const PATIENCE: Duration = Duration::from_secs(60);

/// By how much later each try comes than the one before, at the most: 5 seconds, 5 minutes, 30 minutes, two hours.
const LATER: [i32; 4] = [6, 331, 1_981, 7_921];

fn id(posted: &Posted) -> String {
    posted.headers["webhook-id"].to_str().unwrap().to_owned()
}

async fn change(owner: &Uploader, method: Method, path: &str, body: Value) -> Value {
    let reply = owner.ask(method, path, "application/json", body.to_string()).await;
    assert!(reply.status.is_success(), "{reply:?}");
    reply.json()
}

#[tokio::test]
async fn events_missed_during_an_hour_long_outage_arrive_in_order() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, owner) = fleet(|topology| {
        topology.regions = 1;
        topology.data = Some(data.path().to_owned());
    })
    .await;
    let mut seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    fleet.cluster.stop_control_plane().await;
    let mut clock = 0;
    seat.set_clock(clock);
    let process = seat.start().await;

    let is_dead = Arc::new(AtomicBool::new(true));
    let dead = Arc::clone(&is_dead);
    let mut receiver = Receiver::start(move |_| match dead.load(SeqCst) {
        true => (StatusCode::BAD_GATEWAY, "nobody is at home"),
        false => (StatusCode::OK, "<html>what?"),
    })
    .await;
    let webhook =
        json!({"name": "cms", "url": receiver.url(), "events": ["vault.*"], "allVaults": true});
    change(&owner, Method::POST, "/webhooks", webhook).await;
    let vault =
        change(&owner, Method::POST, "/vaults", plain_vault(&json!({"name": "letters-0"}))).await;
    let path = format!("/vaults/{}", vault["id"].as_str().unwrap());
    for n in 1..=3 {
        change(&owner, Method::PATCH, &path, json!({"name": format!("letters-{n}")})).await;
    }

    let first = receiver.next(PATIENCE).await.expect("it is sent at once");
    let (last, before) = LATER.split_last().unwrap();
    for later in before {
        clock += later;
        seat.set_clock(clock);
        let again = receiver.next(PATIENCE).await.expect("it is sent again");
        assert_eq!((id(&again), &again.body), (id(&first), &first.body));
    }
    process.kill().await;
    is_dead.store(false, SeqCst);
    seat.set_clock(clock + last);
    let _process = seat.start().await;
    let mut names = Vec::new();
    while names.len() < 4 {
        let posted = receiver.next(PATIENCE).await.expect("what waited follows");
        let event: Value = serde_json::from_slice(&posted.body).unwrap();
        // What was sent a moment before the end was not noted, and is sent once more.
        if names.is_empty() {
            assert_eq!(id(&posted), id(&first));
        }
        names.push(event["data"]["name"].as_str().unwrap().to_owned());
    }
    assert_eq!(names, ["letters-0", "letters-1", "letters-2", "letters-3"]);
}
