//! Regions of the chart, as files for a lab: with the values and the keys that `helm/regions` makes.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use crate::{
    deploy::{self, told},
    helm,
};

/// What regions are installed with.
#[derive(Debug)]
pub struct Regions {
    folder: TempDir,
    names: Vec<String>,
}

/// Shorter than an operator would have it: nothing here takes so long to notice that an edge stops.
const DRAIN: &str = "edge.drain.delay=3,edge.drain.timeout=10";

impl Regions {
    /// Regions of these names, rendered by this chart; the first one has the control plane.
    ///
    /// # Panics
    /// When they are refused.
    pub fn new(names: &[&str], chart: &Path) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let regions = Self { folder, names: names.iter().map(ToString::to_string).collect() };
        // An older chart would reject newer values, so it gets those of its own script.
        regions.generate(&chart.with_file_name("regions"), &[]);
        for name in names {
            regions.render(name, chart, &[]);
        }
        regions
    }

    /// Renders a region anew, with more values than it has already. The file.
    ///
    /// # Panics
    /// When they are refused.
    pub fn render(&self, region: &str, chart: &Path, values: &[&str]) -> String {
        let mut helm = helm::helm(4);
        helm.args(["template", "wcdn"]).arg(chart).args(["--namespace", "wcdn", "--set", DRAIN]);
        helm.arg("--values").arg(self.folder.path().join(format!("values/{region}.yaml")));
        helm.arg("--values").arg(deploy::file("lab/values.yaml"));
        let output = helm.args(values).output().expect("it runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let file = self.folder.path().join(format!("{region}.yaml"));
        fs::write(&file, output.stdout).expect("there is room");
        text(&file)
    }

    /// What a lab of all of them is to begin with: their manifests, and their keys.
    pub fn files(&self) -> Vec<String> {
        let folder = self.folder.path();
        let files = |name: &String| {
            [folder.join(format!("{name}.yaml")), folder.join(format!("values/{name}.keys.yaml"))]
        };
        self.names.iter().flat_map(files).map(|file: PathBuf| text(&file)).collect()
    }

    /// Writes the PowerDNS configuration for one address per region, and returns its directory.
    ///
    /// # Panics
    /// If an address is invalid.
    pub fn powerdns(&self, addresses: &[String]) -> String {
        let mut options = vec!["--powerdns".to_owned(), "ns1.example.com".to_owned()];
        for (region, address) in self.names.iter().zip(addresses) {
            options.extend(["--address".to_owned(), format!("{region}={address}")]);
        }
        self.generate(&helm::file("regions"), &options);
        text(&self.folder.path().join("values/powerdns"))
    }

    fn generate(&self, script: &Path, options: &[String]) {
        let mut command = Command::new(script);
        command.env("HELM", helm::helm(4).get_program());
        command.args(["--domain", "cdn.example.com", "--issuer", "letsencrypt"]).args(options);
        let output = command.arg(self.folder.path().join("values")).args(&self.names).output();
        assert_eq!(told(output.expect("it runs")), "");
    }
}

fn text(path: &Path) -> String {
    path.to_str().expect("text").to_owned()
}
