//! A browser at the dashboard of a fleet: a script drives it, and stops where the test has something to see or to do.

use std::{process::Stdio, time::Duration};

use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines},
    process::{Child, ChildStdin, ChildStdout, Command},
    time::timeout,
};

use crate::{
    Fleet,
    tools::{script, tool},
};

/// How long a script may take until it says something: to look at every page takes a minute of processor time.
const DEADLINE: Duration = Duration::from_secs(600);

/// It ends when it is dropped.
#[derive(Debug)]
pub struct Browser {
    script: Child,
    said: Lines<BufReader<ChildStdout>>,
    answers: ChildStdin,
}

impl Browser {
    /// Runs a script of `tests/tools/browser`, which is told where the dashboard is, this key, and `more`.
    ///
    /// # Panics
    /// When the control plane has no dashboard, or what drives browsers is not installed.
    pub async fn open(fleet: &Fleet, name: &str, key: &str, more: &[&str]) -> Self {
        let control_plane = fleet.cluster.control_plane().expect("a control plane");
        let url = format!("http://{}", control_plane.http);
        let page = fleet.client.get(&url).await;
        assert!(
            String::from_utf8_lossy(&page.body).contains("id=\"root\""),
            "the control plane was built without the dashboard: run `make dashboard`, then rebuild"
        );
        let mut node = Command::new("node");
        node.arg(script("browser").join(name)).arg(tool("browser/node_modules"));
        node.args([url.as_str(), key]).args(more).kill_on_drop(true);
        node.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut script = node.spawn().expect("node runs");
        let said = script.stdout.take().expect("it has an output");
        let answers = script.stdin.take().expect("it has an input");
        Self { script, said: BufReader::new(said).lines(), answers }
    }

    /// What the script says next, which must be this, and that no page had a fault until then.
    ///
    /// # Panics
    /// When it says something else, or ends.
    pub async fn tells(&mut self, name: &str) -> Value {
        let line = timeout(DEADLINE, self.said.next_line()).await;
        let Some(line) = line.expect("the script goes on").expect("it prints text") else {
            let complaints = complaints(&mut self.script).await;
            panic!("the script ended before it told {name}: {complaints}")
        };
        let told: Value = serde_json::from_str(&line).expect("it prints JSON");
        let faults = told["faults"].as_array().map_or(&[][..], Vec::as_slice);
        assert!(faults.is_empty(), "{faults:#?}");
        assert!(!told[name].is_null(), "it should tell {name}: {told}");
        told[name].clone()
    }

    /// Has the script go on after what it told.
    ///
    /// # Panics
    /// When it has ended.
    pub async fn go_on(&mut self) {
        self.answers.write_all(b"\n").await.expect("the script waits for an answer");
    }

    /// Waits until the script has done all that it does.
    ///
    /// # Panics
    /// When it fails.
    pub async fn ends(self) {
        let Self { mut script, mut said, answers } = self;
        // Whoever still waits for one hears that there is none.
        drop(answers);
        let line = timeout(DEADLINE, said.next_line()).await;
        let line = line.expect("the script ends").expect("it prints text");
        assert!(line.is_none(), "nobody asked for {line:?}");
        let complaints = complaints(&mut script).await;
        let status = script.wait().await.expect("it was started");
        assert!(status.success(), "{status}: {complaints}");
    }
}

async fn complaints(script: &mut Child) -> String {
    let mut text = String::new();
    let complaints = script.stderr.as_mut().expect("it has an output for them");
    complaints.read_to_string(&mut text).await.expect("they are text");
    text
}
