//! A container of the chart, with its files and variables on this machine.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::Value;
use tempfile::TempDir;

use super::Release;
use crate::{deploy::Variables, program::program};

/// Texts of files by their names.
type Files = BTreeMap<String, String>;

/// The address of a pod, in networks for documentation.
const ADDRESS: &str = "192.0.2.7";
const ADDRESS_6: &str = "2001:db8::7";

/// The first container of a pod, laid out in a folder.
#[derive(Debug)]
pub struct Container {
    home: TempDir,
    /// The last part of its image's name.
    pub image: String,
    /// What it is started with.
    pub variables: Variables,
    /// Its command-line arguments.
    pub args: Vec<String>,
}

/// Containers with programs of ours, one for each replica.
///
/// # Panics
/// When they need what the release does not have.
pub fn programs(release: &Release) -> Vec<Container> {
    let replicas = |workload: &Value| workload["spec"]["replicas"].as_u64().unwrap_or(1);
    let all = release.workloads().flat_map(|one| (0..replicas(one)).map(move |n| (one, n)));
    let laid = all.map(|(workload, n)| Container::lay(release, workload, n));
    laid.filter(|container| container.image.starts_with("wcdn")).collect()
}

/// The containers of the Jobs that validate the configuration. They get only the Secrets that the chart generates.
///
/// # Panics
/// When they require any other.
pub fn config_checks(release: &Release) -> Vec<Container> {
    let is_check =
        |job: &&Value| job["metadata"]["labels"]["app.kubernetes.io/component"] == "config-check";
    release.all("Job").filter(is_check).map(|job| Container::lay(release, job, 0)).collect()
}

impl Container {
    fn lay(release: &Release, workload: &Value, replica: u64) -> Self {
        let template = &workload["spec"]["template"];
        let pod = &template["spec"];
        let container = &pod["containers"][0];
        let image = container["image"].as_str().expect("an image").rsplit('/').next();
        let image = image.and_then(|name| name.split(':').next()).unwrap_or_default().to_owned();
        let name = format!("{}-{replica}", workload["metadata"]["name"].as_str().expect("a name"));
        let variables = variables(release, container, &name, replica);
        let home = tempfile::tempdir().expect("a temporary folder");
        for mount in list(&container["volumeMounts"]) {
            let volume = list(&pod["volumes"]).find(|one| one["name"] == mount["name"]);
            let folder = inside(home.path(), mount["mountPath"].as_str().expect("a path"));
            fs::create_dir_all(&folder).expect("a folder");
            for (name, text) in volume.map(|it| files(release, template, it)).unwrap_or_default() {
                let here = home.path().display();
                // Paths within URLs stay; the programs do not look there before they connect.
                let text = text.replace("\"/run/", &format!("\"{here}/run/"));
                let text = text.replace("\"/var/lib/", &format!("\"{here}/var/lib/"));
                let file = folder.join(name);
                fs::write(&file, text).expect("there is room");
                fs::set_permissions(&file, fs::Permissions::from_mode(0o440)).expect("it is ours");
            }
        }
        let args = list(&container["args"]).map(|arg| arg.as_str().expect("text").to_owned());
        Self { home, image, variables, args: args.collect() }
    }

    /// Its program, with what it is told.
    pub fn command(&self) -> Command {
        let mut command = Command::new(program(&self.image));
        let config = inside(self.home.path(), &self.variables["WCDN_CONFIG"]);
        command.env_clear().envs(&self.variables).env("WCDN_CONFIG", config);
        command
    }

    /// The text of its configuration.
    ///
    /// # Panics
    /// When there is none.
    pub fn config(&self) -> String {
        let file = inside(self.home.path(), &self.variables["WCDN_CONFIG"]);
        fs::read_to_string(file).expect("a configuration")
    }
}

fn inside(home: &Path, path: &str) -> PathBuf {
    home.join(path.trim_start_matches('/'))
}

pub(super) fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// What a volume has in it, if it is one that others fill.
fn files(release: &Release, template: &Value, volume: &Value) -> Files {
    let name = |kind: &str, key: &str| volume[kind][key].as_str();
    if let Some(path) = volume["downwardAPI"]["items"][0]["path"].as_str() {
        let config = template["metadata"]["annotations"]["wcdn/config"].as_str();
        return Files::from([(path.to_owned(), config.expect("a configuration").to_owned())]);
    }
    // Only a cluster or the operator creates this Secret, so an offline render never has it.
    if volume["name"] == "master-key" {
        return Files::from([("master.key".to_owned(), "6d".repeat(32))]);
    }
    let is_absent = |secret| release.find("Secret", secret).is_none();
    if volume["secret"]["optional"] == true && name("secret", "secretName").is_some_and(is_absent) {
        return Files::new();
    }
    if let Some(name) = name("configMap", "name") {
        let map = release.find("ConfigMap", name).unwrap_or_else(|| panic!("no {name}"));
        return texts(&map["data"]).collect();
    }
    let Some(secret) = name("secret", "secretName").map(|name| secret(release, name)) else {
        return Files::new();
    };
    let items = list(&volume["secret"]["items"]);
    let chosen: Vec<_> = items.map(|item| [&item["key"], &item["path"]]).collect();
    if chosen.is_empty() {
        return secret;
    }
    let chosen = chosen.iter().map(|pair| pair.map(|text| text.as_str().expect("text")));
    chosen.map(|[key, path]| (path.to_owned(), secret[key].clone())).collect()
}

fn texts(data: &Value) -> impl Iterator<Item = (String, String)> {
    let pairs = data.as_object().into_iter().flatten();
    pairs.map(|(name, text)| (name.clone(), text.as_str().expect("text").to_owned()))
}

/// A secret of the release; or one such as an operator has made, with all that any may have.
fn secret(release: &Release, name: &str) -> Files {
    static OF_OPERATORS: LazyLock<Files> = LazyLock::new(|| {
        let made = Release::with(&["--set=region=any,controlPlane.tls.enabled=true"]);
        let mut files: Files = made.all("Secret").flat_map(decoded).collect();
        files.insert("password".to_owned(), "a password".to_owned());
        files
    });
    release.find("Secret", name).map_or_else(|| OF_OPERATORS.clone(), decoded)
}

fn decoded(secret: &Value) -> Files {
    let decode = |text: String| {
        String::from_utf8(BASE64_STANDARD.decode(text).expect("base64")).expect("text")
    };
    texts(&secret["data"]).map(|(name, text)| (name, decode(text))).collect()
}

/// Variables as the kubelet gives them: those above can be named in those below.
fn variables(release: &Release, container: &Value, pod: &str, replica: u64) -> Variables {
    let mut all = Variables::new();
    let is_six = container["env"].to_string().contains("[$(POD_IP)]");
    for variable in list(&container["env"]) {
        let (name, from) = (variable["name"].as_str().expect("a name"), &variable["valueFrom"]);
        let value = if let Some(text) = variable["value"].as_str() {
            let known = all.iter();
            known.fold(text.to_owned(), |text, (name, value)| {
                text.replace(&format!("$({name})"), value)
            })
        } else if let Some(field) = from["fieldRef"]["fieldPath"].as_str() {
            match field {
                "metadata.name" => pod.to_owned(),
                "metadata.labels['apps.kubernetes.io/pod-index']" => replica.to_string(),
                "status.podIP" if is_six => ADDRESS_6.to_owned(),
                "status.podIP" => ADDRESS.to_owned(),
                "spec.nodeName" => "machine-1".to_owned(),
                field => panic!("{name} is {field}"),
            }
        } else {
            let key = |key: &str| from["secretKeyRef"][key].as_str().expect("a secret");
            secret(release, key("name"))[key("key")].clone()
        };
        all.insert(name.to_owned(), value);
    }
    all
}
