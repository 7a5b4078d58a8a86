//! The commands of the manual do what it says, as they are written: pasted into a shell one after the other.
//!
//! Each page has a network, processes and folders of its own, so that ports are those of the page. What a
//! command prints has the words that the page shows; names, numbers and times may differ.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, symlink},
    path::Path,
    process::{Command, Stdio},
};

use wcdn_tests::program::program;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Runs `commands/N` one after the other, in one shell, and notes what they print and how they end. `serve` is
/// `make run` without the building; it leaves the key that is printed in `KEY`.
const SHELL: &str = r#"
shopt -s expand_aliases
ip link set lo up
export HOME=$PWD
pid=
serve() {
  [ -z "$pid" ] || { kill $pid; wait $pid; }
  : > run.log
  # The caches are preallocated, and temporary files may be in memory.
  wcdn-dev --disk-cache 64MiB "$@" > run.log 2>&1 &
  pid=$!
  until grep -q 'Ctrl-C drains' run.log; do kill -0 $pid || break; sleep 0.1; done
  KEY=$(awk '/^  API key/ { print $3 }' run.log)
  cat run.log
}
for step_ in $(ls commands | sort -n); do
  . commands/$step_ > printed/$step_ 2>&1 < /dev/null
  echo $? > ended/$step_
done
[ -z "$pid" ] || { kill $pid; wait $pid; }
exit 0
"#;

/// A command, and what a page says that it prints.
#[derive(Debug)]
struct Step {
    command: String,
    prints: String,
}

/// The commands of a page, each with as many lines as a shell takes for one.
fn steps(page: &str) -> Vec<Step> {
    let blocks = page.split("```console\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    let mut steps: Vec<Step> = Vec::new();
    for line in blocks.flat_map(str::lines) {
        if let Some(command) = line.strip_prefix("$ ") {
            steps.push(Step { command: command.to_owned(), prints: String::new() });
            continue;
        }
        let last = steps.last_mut().expect("a block begins with a command");
        let goes_on = last.prints.is_empty() && !is_whole(&last.command);
        let text = if goes_on { &mut last.command } else { &mut last.prints };
        text.push('\n');
        text.push_str(line);
    }
    steps
}

fn is_whole(command: &str) -> bool {
    if command.ends_with('\\') {
        return false;
    }
    let mut shell = Command::new("bash");
    shell.args(["-n", "-c", command]).stderr(Stdio::null());
    shell.status().unwrap().success()
}

/// The command as the shell above takes it.
fn typed(command: &str, home: &Path) -> String {
    let command = command.replace("WCDN_API_KEY=…", "WCDN_API_KEY=$KEY");
    let command = command.replace("#key=…'", "#key='$KEY");
    let command = command.replace("/tmp/", &format!("{}/", home.display()));
    match command.strip_prefix("make run") {
        Some(options) => format!("serve {}", options.replace("ARGS=", "").replace('"', "")),
        // It goes on until somebody has seen enough, in a terminal of its own.
        None if command.starts_with("while :") || command.contains("--follow") => {
            format!("{{ {command}\n}} &")
        }
        None => command,
    }
}

/// The words of a line that are no names, numbers or times.
fn words(line: &str) -> impl Iterator<Item = &str> {
    let bare = |word: &&str| word.len() > 2 && word.chars().all(|it| it.is_ascii_alphabetic());
    line.split(|it: char| " \t\",:;=()[]{}".contains(it)).filter(bare)
}

fn read_steps(page: &str) -> Vec<Step> {
    let steps = steps(&fs::read_to_string(Path::new(ROOT).join(page)).unwrap());
    assert!(steps.len() > 3, "{page}: {steps:?}");
    steps
}

/// Prepends the quickstart, up to its login, unless the page starts a network itself.
fn with_setup(steps: Vec<Step>) -> Vec<Step> {
    if ["make run", "wcdn-dev --data"].iter().any(|start| steps[0].command.starts_with(start)) {
        return steps;
    }
    let mut setup = read_steps("docs/quickstart.md");
    let login = setup.iter().position(|step| step.command.starts_with("wcdn login")).unwrap();
    setup.truncate(login + 1);
    setup.extend(steps);
    setup
}

/// Follows a page from its beginning to its end.
fn follow(page: &str) {
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path();
    wcdn_failure_report::add_log(&home.join("run.log"));
    let programs = program("wcdn-dev").parent().unwrap().to_owned();
    fs::create_dir(home.join("target")).unwrap();
    symlink(&programs, home.join("target/debug")).unwrap();
    fs::copy(Path::new(ROOT).join("README.md"), home.join("README.md")).unwrap();
    symlink(Path::new(ROOT).join("deploy"), home.join("deploy")).unwrap();
    symlink(Path::new(ROOT).join("image"), home.join("image")).unwrap();
    let steps = with_setup(read_steps(page));
    for name in ["commands", "printed", "ended"] {
        fs::create_dir(home.join(name)).unwrap();
    }
    for (n, step) in steps.iter().enumerate() {
        fs::write(home.join(format!("commands/{n}")), typed(&step.command, home)).unwrap();
    }
    // A page waits until things are so; whoever waits for ever is told of by what did not end.
    let mut shell = Command::new("timeout");
    shell.args(["--kill-after", "10", "300", "unshare"]);
    if fs::metadata(home).unwrap().uid() != 0 {
        shell.args(["--map-current-user", "--keep-caps"]);
    }
    shell.args(["--net", "--pid", "--fork", "--kill-child", "--mount-proc"]);
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    shell.args(["bash", "-c", SHELL]).current_dir(home).env("PATH", path);
    shell.env_remove("XDG_CONFIG_HOME");
    let output = shell.output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    let mut wrong = Vec::new();
    for (n, Step { command, prints }) in steps.iter().enumerate() {
        let file = |of: &str| fs::read_to_string(home.join(of).join(n.to_string()));
        let printed = file("printed").unwrap_or_default();
        let missing: Vec<&str> = words(prints).filter(|word| !printed.contains(word)).collect();
        let failed = prints.is_empty() && file("ended").unwrap_or_default().trim() != "0";
        if failed || !missing.is_empty() {
            wrong.push(format!("$ {command}\n{printed}\nmissing: {missing:?}"));
        }
    }
    assert!(wrong.is_empty(), "{page}:\n{}\n{said}", wrong.join("\n\n"));
}

/// Defines one test for each page.
macro_rules! pages {
    ($($test:ident: $page:literal,)*) => {$(
        #[test]
        #[ignore = "needs Linux namespaces"]
        fn $test() {
            follow($page);
        }
    )*};
}

pages! {
    readme: "README.md",
    quickstart: "docs/quickstart.md",
    security: "docs/security.md",
    uploads: "docs/guides/uploads.md",
    user_uploads: "docs/guides/user-uploads.md",
    files: "docs/guides/files.md",
    large_files: "docs/guides/large-files.md",
    renewal: "docs/guides/renewal.md",
    websites: "docs/guides/websites.md",
    custom_domains: "docs/guides/custom-domains.md",
    move_a_site: "docs/guides/move-a-site.md",
    walrus_sites: "docs/guides/walrus-sites.md",
    private_files: "docs/guides/private-files.md",
    encryption: "docs/guides/encryption.md",
    images: "docs/guides/images.md",
    hotlinks: "docs/guides/hotlinks.md",
    caching: "docs/guides/caching.md",
    keep_warm: "docs/guides/keep-warm.md",
    takedowns: "docs/guides/takedowns.md",
    budgets: "docs/guides/budgets.md",
    teams: "docs/guides/teams.md",
    api: "docs/guides/api.md",
    alerts: "docs/guides/alerts.md",
    webhooks: "docs/guides/webhooks.md",
    analytics: "docs/guides/analytics.md",
    ipfs: "docs/guides/ipfs.md",
    migration: "docs/guides/migration.md",
    rehearsal: "docs/production/rehearsal.md",
    monitoring: "docs/operations/monitoring.md",
    key_rotation: "docs/operations/key-rotation.md",
    website_vaults: "docs/reference/websites.md",
    signed_url_format: "docs/reference/http.md",
    extended_fault_injection: "docs/internals/fault-injection.md",
    extended_process_failures: "docs/internals/outages.md",
    tusky: "docs/internals/tusky.md",
}
