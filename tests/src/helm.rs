//! The chart in the folder `helm`, as Helm, Kubernetes and linters read it.

mod cluster;
mod container;

use std::{
    env, fs,
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::LazyLock,
};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tempfile::TempDir;

pub use self::{
    cluster::Cluster,
    container::{Container, config_checks, programs},
};
use crate::{
    deploy::told,
    tools::{in_python, script, tool},
};

/// The versions that the chart is for.
pub const MAJORS: [u8; 2] = [3, 4];

/// The Kubernetes versions that the chart supports, oldest first.
pub const KUBERNETES: [&str; 8] = ["1.30", "1.31", "1.32", "1.33", "1.34", "1.35", "1.36", "1.37"];

/// What linters must not mind, and why.
const MINDED_BY_NOBODY: [&str; 7] = [
    // The namespace is that of the release.
    "CKV_K8S_21",
    // Digests and how images are pulled are the operator's to say.
    "CKV_K8S_43",
    "CKV_K8S_15",
    // A limit for processors makes all viewers wait whenever it is reached.
    "CKV_K8S_11",
    // The only one among variables is a public key.
    "CKV_K8S_35",
    // Who wants the network of machines, or no policies, says so.
    "CKV_K8S_19",
    "CKV2_K8S_6",
];

/// What Helm makes of the chart.
#[derive(Debug, Serialize, Deserialize)]
pub struct Release {
    text: String,
    manifests: Vec<Value>,
}

/// This file of the folder.
pub fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../helm").join(name)
}

/// What Helm makes of each set of values; once for all tests, since it takes a while.
pub fn releases() -> &'static [Release] {
    static MADE: LazyLock<Vec<Release>> = LazyLock::new(|| match env::var("NEXTEST_RUN_ID") {
        Ok(run) => render_once(&run),
        Err(_) => render_all(),
    });
    &MADE
}

fn render_all() -> Vec<Release> {
    value_sets().iter().map(|values| Release::of(values)).collect()
}

/// Shares the releases of one nextest run through a file, because each test has its own process.
fn render_once(run: &str) -> Vec<Release> {
    let path = env::current_exe().expect("the test's path").with_file_name("helm-releases.json");
    let lock = fs::File::create(path.with_extension("lock")).expect("a writable build directory");
    lock.lock().expect("a file lock");
    let cached = fs::read(&path).unwrap_or_default();
    if let Ok((cached_run, releases)) = serde_json::from_slice::<(String, Vec<Release>)>(&cached)
        && cached_run == run
    {
        return releases;
    }
    let releases = render_all();
    let json = serde_json::to_vec(&(run, &releases)).expect("releases serialize");
    fs::write(path, json).expect("a writable build directory");
    releases
}

/// Values that the chart must take: its own examples, and those for tests.
///
/// # Panics
/// When there are none.
pub fn value_sets() -> Vec<PathBuf> {
    let folders = ["wcdn/ci", "wcdn/examples/three-regions"].map(file);
    let files = folders.iter().flat_map(|folder| fs::read_dir(folder).expect("it is there"));
    let mut files: Vec<_> = files.map(|file| file.expect("it can be read").path()).collect();
    files.sort();
    files
}

/// Helm of this version.
pub fn helm(major: u8) -> Command {
    let mut helm = Command::new(tool(&format!("helm{major}/bin/helm")));
    // The process is short-lived, so frequent garbage collection only costs CPU time.
    helm.env("GOGC", "400");
    helm
}

/// What Helm says of values, as `--set` and `--values` have them; nothing if all is well.
///
/// # Panics
/// When it is not installed.
pub fn lint(major: u8, values: &[&str]) -> String {
    let mut lint = helm(major);
    told(lint.args(["lint", "--strict"]).arg(file("wcdn")).args(values).output().expect("it runs"))
}

/// What a release called `wcdn`, in a namespace called so, consists of; or why there is none.
///
/// # Errors
/// What Helm says.
///
/// # Panics
/// When it is not installed.
pub fn template(major: u8, values: &[&str]) -> Result<String, String> {
    let mut template = helm(major);
    // No cluster that somebody uses on this machine.
    template.env("KUBECONFIG", "/dev/null");
    template.args(["template", "wcdn"]).arg(file("wcdn")).args(["--namespace", "wcdn"]);
    let output = template.args(values).output().expect("it runs");
    let text = |bytes| String::from_utf8(bytes).expect("it is text");
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

impl Release {
    /// Has it made by the newest Helm.
    ///
    /// # Panics
    /// When it is refused.
    pub fn with(values: &[&str]) -> Self {
        let text = template(4, values).unwrap_or_else(|said| panic!("{values:?}: {said}"));
        let folder = laid_out([text.as_str()]);
        let output = manifests("read", folder.path()).output().expect("it runs");
        let manifests = serde_json::from_slice(&output.stdout).expect("it prints JSON");
        Self { text, manifests }
    }

    /// The same, of a file of values.
    ///
    /// # Panics
    /// When it is refused.
    pub fn of(values: &Path) -> Self {
        Self::with(&["--values", values.to_str().expect("text")])
    }

    /// All that it consists of.
    pub fn manifests(&self) -> &[Value] {
        &self.manifests
    }

    /// All of a kind.
    pub fn all(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.manifests.iter().filter(move |one| one["kind"] == kind)
    }

    /// The one of that name, if there is one.
    pub fn find(&self, kind: &str, name: &str) -> Option<&Value> {
        self.all(kind).find(|one| one["metadata"]["name"] == name)
    }

    /// What runs for as long as the release is there.
    pub fn workloads(&self) -> impl Iterator<Item = &Value> {
        let kinds = ["StatefulSet", "DaemonSet", "Deployment"];
        self.manifests.iter().filter(move |one| kinds.iter().any(|kind| one["kind"] == *kind))
    }
}

/// These texts as files of a folder.
fn laid_out<'a>(texts: impl IntoIterator<Item = &'a str>) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (n, text) in texts.into_iter().enumerate() {
        fs::write(folder.path().join(format!("{n}.yaml")), text).expect("there is room");
    }
    folder
}

fn manifests(what: &str, folder: &Path) -> Command {
    let mut python = Command::new(tool("manifests/bin/python"));
    python.arg(script("manifests.py")).arg(what).arg(folder);
    python
}

/// Returns the schema violations in these releases for the given Kubernetes versions, one per line.
///
/// # Panics
/// When its schemas are not installed.
pub fn refused_by_kubernetes(releases: &[Release], versions: &[&str]) -> String {
    let folder = laid_out(releases.iter().map(|release| release.text.as_str()));
    let output = manifests("check", folder.path()).args(versions).output().expect("it runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

/// What would refuse them of all that others add to Kubernetes.
///
/// # Panics
/// When the schemas are not installed.
pub fn refused_by_others(releases: &[Release]) -> Vec<String> {
    let all: Vec<_> = releases.iter().flat_map(Release::manifests).collect();
    let mut node = Command::new("node");
    node.arg(script("helm/custom.mjs")).arg(tool("helm"));
    let mut node = node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs");
    let mut stdin = node.stdin.take().expect("it is piped");
    stdin.write_all(&serde_json::to_vec(&all).expect("they are JSON")).expect("it reads");
    drop(stdin);
    let output = node.wait_with_output().expect("it ends");
    serde_json::from_slice(&output.stdout).expect("it prints JSON")
}

/// What a linter finds open to attack in them. Pods of `helm test` are left out: they need no probes, since they end by
/// themselves.
///
/// # Panics
/// When it is not installed.
pub fn checkov(releases: &[Release]) -> String {
    let documents = releases.iter().flat_map(|release| release.text.split("\n---\n"));
    let folder = laid_out(documents.filter(|one| !one.contains("helm.sh/hook: test\n")));
    let mut linter = in_python("manifests", "checkov");
    linter.args(["--framework", "kubernetes", "--compact", "--quiet", "--skip-download"]);
    linter.args(["--skip-check", &MINDED_BY_NOBODY.join(",")]).arg("--directory");
    told(linter.arg(folder.path()).output().expect("it runs"))
}
