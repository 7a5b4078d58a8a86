//! The units of systemd.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::net::UnixDatagram,
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use wcdn_tests::{
    deploy::{Deployment, file, told},
    program::program,
};

const PROGRAMS: [&str; 2] = ["wcdn-node", "wcdn-control-plane"];

/// The most that `systemd-analyze security` may count, of 100: 20 is where its "OK" begins.
const EXPOSURE: &str = "20";

fn unit(name: &str) -> String {
    fs::read_to_string(file(&format!("systemd/{name}.service"))).unwrap()
}

fn analyze(words: &[&str]) -> String {
    told(Command::new("systemd-analyze").args(words).output().expect("it is installed"))
}

#[test]
fn systemd_can_load_them() {
    let folder = tempfile::tempdir().unwrap();
    for name in PROGRAMS {
        // Where the program is here; everything else stays.
        let here = program(name);
        let text = unit(name).replace(&format!("/usr/bin/{name}"), here.to_str().unwrap());
        let copy = folder.path().join(format!("{name}.service"));
        fs::write(&copy, text).unwrap();
        assert_eq!(analyze(&["verify", "--man=no", copy.to_str().unwrap()]), "", "{name}");
    }
}

#[test]
fn systemd_can_load_the_publisher_unit() {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("wcdn-publisher.service");
    let text = unit("wcdn-publisher").replace("/usr/libexec/wcdn/publisher.sh", "/bin/true");
    fs::write(&copy, text).unwrap();
    assert_eq!(analyze(&["verify", "--man=no", copy.to_str().unwrap()]), "");
}

#[test]
fn the_bbr_unit_is_opt_in_and_keeps_the_other_allowed_algorithms() {
    let path = file("systemd/wcdn-bbr.service");
    assert_eq!(analyze(&["verify", "--man=no", path.to_str().unwrap()]), "");
    for name in PROGRAMS {
        let text = unit(name);
        let mut directives = text.lines().filter(|line| !line.starts_with('#'));
        assert!(!directives.any(|line| line.contains("wcdn-bbr")), "{name}");
    }

    let allowed = tempfile::NamedTempFile::new().unwrap();
    fs::write(&allowed, "reno cubic\n").unwrap();
    let text = unit("wcdn-bbr");
    let script = text.lines().find_map(|line| line.strip_prefix("ExecStart=/bin/sh -c "));
    let script = script.unwrap().trim_matches('\'').replace("$$", "$");
    let output = Command::new("sh").args(["-c", &script]).env("ALLOWED", allowed.path()).output();
    assert_eq!(told(output.unwrap()), "");
    assert_eq!(fs::read_to_string(&allowed).unwrap(), "reno cubic bbr\n");
}

#[test]
fn they_give_a_process_no_more_than_it_needs() {
    for name in PROGRAMS.into_iter().chain(["wcdn-publisher"]) {
        let path = file(&format!("systemd/{name}.service"));
        let words = ["security", "--offline=true", "--no-pager", "--threshold", EXPOSURE];
        assert_eq!(analyze(&[&words[..], &[path.to_str().unwrap()]].concat()), "", "{name}");
    }
}

/// The variables that a unit sets, with folders of the test in the places of systemd's.
fn environment(name: &str, credentials: &Path, state: &Path) -> BTreeMap<String, String> {
    let text = unit(name);
    let lines = text.lines().filter_map(|line| line.strip_prefix("Environment="));
    let pairs = lines.map(|line| line.split_once('=').expect("a variable"));
    let at = |value: &str| {
        value.replace("%d", credentials.to_str().unwrap()).replace("%S", state.to_str().unwrap())
    };
    pairs.map(|(key, value)| (key.to_owned(), at(value))).collect()
}

#[test]
fn the_programs_take_what_the_units_tell_them() {
    let (deployment, state) = (Deployment::make(), tempfile::tempdir().unwrap());
    let issuer = format!("[\"{}\"]", deployment.variables()["WCDN_ISSUER_KEY"]);
    let own = [
        ("WCDN_CONFIG".to_owned(), deployment.path("config/edge.toml").display().to_string()),
        ("WCDN_GOSSIP__ISSUER_KEYS".to_owned(), issuer),
        ("WCDN_GOSSIP__ADVERTISE".to_owned(), "203.0.113.7:4519".to_owned()),
    ];
    let config = deployment.path("alone.toml");
    fs::write(&config, "[gossip]\nnode = \"desk\"\n").unwrap();
    let alone = [("WCDN_CONFIG".to_owned(), config.display().to_string())];
    for (name, own) in PROGRAMS.into_iter().zip([&own[..], &alone[..]]) {
        let environment = environment(name, &deployment.path("secrets"), state.path());
        let mut check = Command::new(program(name));
        check.arg("--check-config").env_clear().envs(environment).envs(own.iter().cloned());
        assert_eq!(told(check.output().unwrap()), "", "{name}");
    }
}

/// What each program needs to serve alone, on whatever ports are free.
const ALONE: [&str; 2] = [
    "[listen]\nedge = \"127.0.0.1:0\"\nadmin = \"127.0.0.1:0\"\n\
     [[origin]]\nname = \"nobody\"\nurl = \"http://127.0.0.1:9\"\n\
     [limits]\ndrain_delay = \"0s\"\n",
    "[listen]\ngrpc = \"127.0.0.1:0\"\nhttp = \"127.0.0.1:0\"\nadmin = \"127.0.0.1:0\"\n\
     gossip = \"127.0.0.1:0\"\n[walrus]\nnetwork = \"local\"\n\
     [limits]\ndrain_delay = \"0s\"\n",
];

/// A program that is killed if a test ends before it.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ended = self.0.kill().is_err();
        let _reaped = self.0.wait().is_err();
    }
}

/// Waits for a word to the supervisor; before that it may hear only that the program lives.
fn hear(socket: &UnixDatagram, expected: &str) {
    let mut words = [0; 256];
    loop {
        let length = socket.recv(&mut words).expect("the program tells its supervisor");
        match String::from_utf8_lossy(&words[..length]) {
            said if said == expected => return,
            said => assert_eq!(said, "WATCHDOG=1", "instead of {expected}"),
        }
    }
}

#[test]
fn systemd_hears_that_they_are_ready_that_they_live_and_that_they_stop() {
    for (name, config) in PROGRAMS.into_iter().zip(ALONE) {
        let unit = unit(name);
        assert!(unit.contains("\nType=notify\n") && unit.contains("\nWatchdogSec="), "{name}");
        let folder = tempfile::tempdir().unwrap();
        let (path, file) = (folder.path().join("notify"), folder.path().join("alone.toml"));
        fs::write(&file, config).unwrap();
        let socket = UnixDatagram::bind(&path).unwrap();
        socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let mut command = Command::new(program(name));
        command.current_dir(&folder).env("WCDN_CONFIG", &file);
        command.env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "400000");
        let log = file.with_extension("log");
        wcdn_failure_report::add_log(&log);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(fs::File::create(log).unwrap());
        let mut running = Running(command.spawn().unwrap());
        for word in ["READY=1", "WATCHDOG=1", "WATCHDOG=1"] {
            hear(&socket, word);
        }
        let mut stop = Command::new("kill");
        assert_eq!(told(stop.arg(running.0.id().to_string()).output().unwrap()), "", "{name}");
        hear(&socket, "STOPPING=1");
        assert!(running.0.wait().unwrap().success(), "{name}");
    }
}

#[test]
fn the_edge_can_read_the_hosts_memory_size() {
    assert!(!unit("wcdn-node").contains("\nProcSubset=pid"), "this hides /proc/meminfo");
}
