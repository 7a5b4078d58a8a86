//! The lab of `deploy/lab`: the system as processes in network namespaces, whose regions are far from
//! each other and can be cut off.

mod regions;

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Command, Output},
    sync::LazyLock,
};

use http::Method;
use serde_json::Value;
use tempfile::TempDir;
use wcdn_proto::BlobId;

pub use self::regions::Regions;
use crate::{client::Client, deploy::told, operator::Operator, program::program};

/// A running lab; it is stopped when this is dropped.
#[derive(Debug)]
pub struct Lab {
    home: TempDir,
    /// How it was when it came up.
    began: Value,
}

impl Lab {
    /// Starts one on free ports, all of whose programs are ready then.
    ///
    /// # Panics
    /// When it does not start.
    pub fn up(options: &[&str]) -> Self {
        wcdn_failure_report::install();
        let home = tempfile::tempdir().expect("a temporary folder");
        let mut lab = Self { home, began: Value::Null };
        lab.up_again(options);
        lab
    }

    /// Starts it with what it kept, once it has ended.
    ///
    /// # Panics
    /// When it does not start.
    pub fn up_again(&mut self, options: &[&str]) {
        let programs = programs();
        let up = ["up", "--any-ports", "--programs", &programs];
        self.run(&[&up, options].concat());
        self.began = self.status();
    }

    /// Starts one of regions of the chart, with the programs of this folder.
    ///
    /// # Panics
    /// When it does not start.
    pub fn of(regions: &Regions, programs: &str) -> Self {
        let files = regions.files();
        let files = files.iter().map(String::as_str);
        // What is said last counts.
        let options: Vec<_> =
            ["--programs", programs, "--manifests"].into_iter().chain(files).collect();
        Self::up(&options)
    }

    /// A word to the lab, and what it said.
    ///
    /// # Panics
    /// When it refuses.
    pub fn run(&self, words: &[&str]) -> String {
        let output = self.try_to_run(words);
        let told = String::from_utf8_lossy(&output.stderr);
        for log in std::fs::read_dir(self.home.path().join("logs")).into_iter().flatten().flatten()
        {
            wcdn_failure_report::add_log(&log.path());
        }
        assert!(output.status.success(), "lab {words:?}: {told}");
        String::from_utf8(output.stdout).expect("it says text")
    }

    /// The same, whether it refuses or not.
    pub fn try_to_run(&self, words: &[&str]) -> Output {
        self.command(words).output().expect("python3 runs it")
    }

    /// Returns a lab command without running it.
    pub fn command(&self, words: &[&str]) -> Command {
        let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/lab/lab");
        let mut command = Command::new(python());
        command.arg(program).arg("--home").arg(self.home.path()).args(words);
        command
    }

    /// Waits until a shell condition holds on a machine. The condition gets `argument` as `$1`.
    ///
    /// The loop runs on the machine, because each lab command starts a Python interpreter.
    ///
    /// # Panics
    /// If the condition calls `exit`, or does not hold within a minute.
    pub fn wait_until(&self, what: &str, machine: &str, condition: &str, argument: &str) {
        let _waiting = wcdn_failure_report::waiting_for(what);
        let script = format!("until {condition}; do sleep 0.25; done");
        let words = ["exec", machine, "timeout", "60", "sh", "-c", &script, "sh", argument];
        assert_eq!(told(self.try_to_run(&words)), "", "waiting until {what}");
    }

    /// Returns the host directory that holds a volume claim of a region.
    pub fn volume(&self, region: &str, claim: &str) -> PathBuf {
        self.home.path().join("state").join(region).join(claim)
    }

    /// How everything is.
    ///
    /// # Panics
    /// When it does not run.
    pub fn status(&self) -> Value {
        serde_json::from_str(&self.run(&["status", "--json"])).expect("its status is JSON")
    }

    /// The processes of all programs that run, and of the lab itself.
    ///
    /// # Panics
    /// When it does not run.
    pub fn processes(&self) -> Vec<u32> {
        let status = self.status();
        let machines = status["machines"].as_object().expect("machines have names").values();
        let processes = machines.chain([&status]).filter_map(|one| one["pid"].as_u64());
        processes.map(|pid| u32::try_from(pid).expect("processes have small numbers")).collect()
    }

    /// Where a port of a machine can be reached from here.
    ///
    /// # Panics
    /// When there is none.
    pub fn door(&self, machine: &str, door: &str) -> SocketAddr {
        let address = self.began["machines"][machine]["doors"][door].as_str();
        let address = address.unwrap_or_else(|| panic!("{machine} has no door {door}"));
        address.parse().expect("an address")
    }

    /// An operator, at the door of a control plane.
    ///
    /// # Panics
    /// When the lab has no key.
    pub fn operator(&self, control_plane: &str) -> Operator {
        let key = std::fs::read_to_string(self.home.path().join("secrets/api.key"));
        Operator::new(self.door(control_plane, "grpc"), key.expect("a key").trim())
    }

    /// Stores a blob through the publisher.
    ///
    /// # Panics
    /// When the publisher refuses.
    pub async fn store(&self, body: bytes::Bytes) -> BlobId {
        let url = format!("http://{}/v1/blobs", self.door("walrus", "publisher"));
        let reply = Client::default().request(Method::PUT, &url).body(body).send().await;
        let id = reply.json()["newlyCreated"]["blobObject"]["blobId"].clone();
        id.as_str().expect("it is new").parse().expect("a blob id")
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let output = self.try_to_run(&["down"]);
        if !output.status.success() && !std::thread::panicking() {
            panic!("it does not stop: {}", String::from_utf8_lossy(&output.stderr));
        }
    }
}

/// Returns the path of the interpreter behind `python3`. A version manager's shim can cost more than the command that it runs.
///
/// # Panics
/// If Python is not installed.
pub fn python() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let output =
            Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
        let path = String::from_utf8(output.expect("python3 is installed").stdout);
        path.expect("a UTF-8 path").trim_end().to_owned()
    });
    &PATH
}

/// The folder in which our programs are.
///
/// # Panics
/// When they are not built.
pub fn programs() -> String {
    let node = program("wcdn-node");
    node.parent().and_then(Path::to_str).expect("a folder whose name is text").to_owned()
}
