//! What a cluster has when a release is made for it: a stand-in for the API of Kubernetes, as far as templates ask it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::script::ScriptedOrigin;

/// What templates ask for.
const KINDS: [(&str, &[&str]); 3] = [
    ("v1", &["Secret", "ConfigMap", "Service", "ServiceAccount", "PersistentVolumeClaim"]),
    ("apps/v1", &["StatefulSet", "Deployment"]),
    ("autoscaling/v2", &["HorizontalPodAutoscaler"]),
];

/// A cluster with some objects in the namespace `wcdn`.
#[derive(Debug)]
pub struct Cluster(ScriptedOrigin);

impl Cluster {
    /// One that has these.
    pub async fn with(objects: impl IntoIterator<Item = Value>) -> Self {
        let mut pages: BTreeMap<_, _> = objects.into_iter().map(|one| (place(&one), one)).collect();
        for (api, kinds) in KINDS {
            let kinds = kinds.iter().map(|kind| {
                json!({"name": plural(kind), "kind": kind, "namespaced": true, "verbs": ["get"]})
            });
            let kinds: Vec<_> = kinds.collect();
            let list = json!({"kind": "APIResourceList", "groupVersion": api, "resources": kinds});
            pages.insert(root(api), list);
        }
        let absent =
            json!({"kind": "Status", "apiVersion": "v1", "reason": "NotFound", "code": 404});
        let answer = move |head: &str| {
            let path = head.split([' ', '?']).nth(1).unwrap_or_default();
            match pages.get(path) {
                Some(page) => respond("200 OK", page),
                None => respond("404 Not Found", &absent),
            }
        };
        Self(ScriptedOrigin::start(answer).await)
    }

    /// What Helm would install there, or change; or why not. Helm 3, since the next one wants all schemas of a cluster.
    ///
    /// # Errors
    /// What Helm says.
    pub fn template(&self, values: &str) -> Result<String, String> {
        let there = ["--dry-run=server", "--kube-apiserver", &self.0.url()].map(str::to_owned);
        let options = there.iter().map(String::as_str).chain(["--set", values]);
        super::template(3, &options.collect::<Vec<_>>())
    }
}

fn root(api: &str) -> String {
    format!("/{}/{api}", if api.contains('/') { "apis" } else { "api" })
}

fn plural(kind: &str) -> String {
    format!("{}s", kind.to_lowercase())
}

fn place(object: &Value) -> String {
    let text = |value: &Value| value.as_str().expect("a manifest has it").to_owned();
    let (kind, name) = (plural(&text(&object["kind"])), text(&object["metadata"]["name"]));
    format!("{}/namespaces/wcdn/{kind}/{name}", root(&text(&object["apiVersion"])))
}

fn respond(status: &str, page: &Value) -> Vec<u8> {
    let page = page.to_string();
    let head = format!("HTTP/1.1 {status}\r\ncontent-type: application/json\r\n");
    format!("{head}content-length: {}\r\nconnection: close\r\n\r\n{page}", page.len()).into_bytes()
}
