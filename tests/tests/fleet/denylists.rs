//! Lists of what is to be withheld, through both doors of the control plane.

use http::{Method, StatusCode};
use wcdn_proto::pb::admin::v1::ImportBlocksRequest;
use wcdn_tests::{Fleet, bytes, eventually};

#[tokio::test]
async fn what_a_list_names_is_451_everywhere_and_its_neighbours_are_served() {
    let fleet = Fleet::with(|topology| topology.control_plane = true).await;
    let operator = fleet.operator();
    let (one, two) = (fleet.store(bytes(1, 9_000)).await, fleet.store(bytes(2, 9_000)).await);
    let bystander = fleet.store(bytes(3, 9_000)).await;
    let list = format!(
        "version: 1\n---\n{} court order\n//QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM\n",
        fleet.edge(0, &format!("/cdn/{one}"))
    );
    let control_plane = fleet.cluster.control_plane().expect("there is a control plane");
    let url = format!("http://{}/api/v1/blocks/import", control_plane.http);
    let asking = fleet.client.request(Method::POST, &url).header("x-api-key", &control_plane.key);
    let reply = asking.header("content-type", "text/plain").body(list).send().await;
    assert_eq!(reply.status, StatusCode::ACCEPTED, "{reply:?}");
    assert_eq!(reply.json()["notServed"]["hashed"], 1);
    let id = reply.json()["changes"][0]["id"].as_str().expect("there is a change").to_owned();
    let list = format!("{one}\n/walrus/{two}\n").into();
    let request = ImportBlocksRequest { list, ..ImportBlocksRequest::default() };
    let told = operator.import_blocks(request).await;
    assert_eq!((told.blocked, told.already), (1, 1));
    operator.complete(&told.changes[0]).await;
    assert_ne!(told.changes[0].id, id);
    for edge in 0..3 {
        for (id, status) in [(&one, 451), (&two, 451), (&bystander, 200)] {
            let url = fleet.edge(edge, &format!("/cdn/{id}"));
            assert_eq!(fleet.client.get(&url).await.status.as_u16(), status, "{url}");
        }
    }
    operator.unblock(&[one]).await;
    let url = fleet.edge(0, &format!("/cdn/{one}"));
    eventually("it is served", async || fleet.client.get(&url).await.status == StatusCode::OK)
        .await;
}
