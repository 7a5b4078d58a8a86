//! What others find wrong with a REST API by its description, and what a browser makes of it.

use std::{
    env,
    path::Path,
    process::{Output, Stdio},
    time::Duration,
};

use serde::Deserialize;
use tokio::{process::Command, time::timeout};

use crate::tools::{in_python, script, tool};

/// How long a program may take.
const DEADLINE: Duration = Duration::from_secs(600);

/// What a browser saw.
#[derive(Debug, Deserialize)]
pub struct Seen {
    /// The title of the description.
    pub title: String,
    /// Calls that it shows.
    pub operations: usize,
    /// The status of the call that was tried.
    pub status: String,
    /// And its body.
    pub body: String,
    /// What went wrong in the page.
    pub errors: Vec<String>,
    /// Everything that was asked for.
    pub requests: Vec<String>,
}

/// What a validator of descriptions says of a file.
///
/// # Panics
/// When it is not installed, or does not come to an end.
pub async fn validate(file: &Path) -> Result<(), String> {
    let mut validator = Command::from(in_python("openapi", "openapi-spec-validator"));
    ended(run(validator.arg(file)).await)
}

/// What a fuzzer finds that makes up requests from the description at this address: server errors, and
/// answers that are not described. Streams are left out: they do not end.
/// `examples` is the number of generated requests for each operation.
///
/// # Panics
/// When it is not installed, or does not come to an end.
pub async fn fuzz(http: &str, key: &str, examples: u32) -> Result<(), String> {
    let mut fuzzer = Command::from(in_python("openapi", "schemathesis"));
    fuzzer.arg("--config-file").arg(script("schemathesis.toml")).arg("run");
    fuzzer.arg(format!("{http}/api/v1/openapi.json")).arg("-H").arg(format!("X-API-Key: {key}"));
    for stream in ["/live", "/ws", "/analytics/live"] {
        fuzzer.args(["--exclude-path", stream]);
    }
    fuzzer.arg("--no-color");
    // `make fuzz` sets the number of generated requests for each operation, and adds the boundary values of every parameter.
    match env::var("WCDN_API_FUZZ_EXAMPLES") {
        Ok(count) => {
            fuzzer.args(["--phases", "examples,coverage,fuzzing", "--max-examples", &count])
        }
        Err(_) => {
            fuzzer.args(["--phases", "examples,fuzzing", "--max-examples", &examples.to_string()])
        }
    };
    fuzzer.args(["--seed", "1"]);
    ended(run(&mut fuzzer).await)
}

/// Opens the description in a browser, and makes a call there. If `depth` is `short` instead of `full`, the page gets only that operation.
///
/// # Panics
/// When the browser is not installed, or does not come to an end.
pub async fn browse(http: &str, key: &str, depth: &str) -> Result<Seen, String> {
    let mut browser = Command::new("node");
    browser.arg(script("docs.mjs")).arg(tool("browser/node_modules"));
    browser.arg(format!("{http}/docs/")).arg(key).arg(depth);
    let output = run(&mut browser).await;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    ended(output)?;
    serde_json::from_str(&text).map_err(|error| format!("{error}: {text}"))
}

async fn run(command: &mut Command) -> Output {
    let running = command.stdin(Stdio::null()).kill_on_drop(true).output();
    timeout(DEADLINE, running).await.expect("it comes to an end").expect("it runs")
}

fn ended(output: Output) -> Result<(), String> {
    if output.status.success() {
        return Ok(());
    }
    let told = [output.stdout, output.stderr].concat();
    Err(String::from_utf8_lossy(&told).into_owned())
}
