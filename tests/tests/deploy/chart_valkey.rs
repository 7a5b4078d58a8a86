//! The chart's own cluster of Valkey, whose nodes find each other by a script. Redis stands in for it.

use std::{
    fs,
    os::unix::{fs::PermissionsExt as _, process::CommandExt as _},
    path::Path,
    process::{Child, Command, Stdio},
};

use tempfile::TempDir;
use wcdn_tests::{eventually, helm::Release};

const NODES: usize = 3;

/// A node as its pod has it: a folder of its own, and an address.
struct Node {
    process: Child,
    address: String,
    _data: TempDir,
}

/// What pods find beside the script: the programs under their names, and DNS.
struct Image {
    home: TempDir,
    script: String,
    /// Two numbers of addresses on this machine that no other test has.
    network: String,
}

impl Image {
    fn new() -> Self {
        let release = Release::with(&["--set=region=us-west,valkey.replicas=3"]);
        let map = release.find("ConfigMap", "wcdn-valkey").unwrap();
        let script = map["data"]["start.sh"].as_str().unwrap().to_owned();
        let home = tempfile::tempdir().unwrap();
        let hosts = home.path().join("hosts");
        fs::write(&hosts, "").unwrap();
        for (name, text) in [
            ("valkey-server", "exec redis-server --bind \"$POD_IP\" \"$@\"".to_owned()),
            ("valkey-cli", "exec redis-cli -h \"$POD_IP\" \"$@\"".to_owned()),
            ("getent", format!("grep \" $2$\" {}", hosts.display())),
        ] {
            let path = home.path().join(name);
            fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let id = std::process::id();
        Self { home, script, network: format!("127.{}.{}", 1 + id / 250 % 250, 1 + id % 250) }
    }

    /// Starts a node, and has its name lead to it.
    fn start(&self, number: usize, host: usize) -> Node {
        let data = tempfile::tempdir().unwrap();
        let script = data.path().join("start.sh");
        let folder = data.path().display().to_string();
        fs::write(&script, self.script.replace("/data/", &format!("{folder}/"))).unwrap();
        let address = format!("{}.{host}", self.network);
        self.name(number, &address);
        let path = format!("{}:{}", self.home.path().display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("sh");
        shell.arg(script).args(["--dir", &folder, "--save", "", "--protected-mode", "no"]);
        shell.env("PATH", path).env("POD_IP", &address);
        shell.env("POD_NAME", format!("wcdn-valkey-{number}"));
        let process = shell.process_group(0).stdout(Stdio::null()).spawn().unwrap();
        Node { process, address, _data: data }
    }

    fn name(&self, number: usize, address: &str) {
        let hosts = self.home.path().join("hosts");
        let name = format!("wcdn-valkey-{number}.wcdn-valkey.wcdn.svc");
        let text = fs::read_to_string(&hosts).unwrap();
        let others = text.lines().filter(|line| !line.ends_with(&name));
        let lines: String = others.map(|line| format!("{line}\n")).collect();
        replace(&hosts, &format!("{lines}{address} {name}\n"));
    }
}

/// Scripts read it meanwhile.
fn replace(file: &Path, text: &str) {
    let next = file.with_extension("next");
    fs::write(&next, text).unwrap();
    fs::rename(next, file).unwrap();
}

impl Node {
    fn says(&self, question: &[&str]) -> String {
        let output = Command::new("redis-cli").args(["-h", &self.address]).args(question).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    /// Whether all slots have a node that answers, and which those are.
    fn knows(&self, nodes: &[&Node]) -> bool {
        let (info, list) = (self.says(&["cluster", "info"]), self.says(&["cluster", "nodes"]));
        info.contains("cluster_state:ok")
            && info.contains("cluster_slots_ok:16384")
            && nodes.iter().all(|node| list.contains(&format!(" {}:6379@", node.address)))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // With the loop that looks for others.
        let group = format!("-{}", self.process.id());
        let _killed = Command::new("kill").args(["-KILL", "--", &group]).status().is_ok();
        let _reaped = self.process.wait().is_ok();
    }
}

#[tokio::test]
async fn nodes_form_a_cluster_and_a_replaced_pod_keeps_its_identity() {
    let image = Image::new();
    let mut nodes: Vec<_> = (0..NODES).map(|number| image.start(number, number + 1)).collect();
    let is_whole = |nodes: &[Node]| {
        let all: Vec<_> = nodes.iter().collect();
        nodes.iter().all(|node| node.knows(&all))
    };
    eventually("the cluster is whole", || async { is_whole(&nodes) }).await;
    drop(nodes.remove(1));
    nodes.push(image.start(1, 9));
    eventually("it is whole again", || async { is_whole(&nodes) }).await;
}
