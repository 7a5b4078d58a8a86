//! `wcdn login`: sources of the API key, and the saved profile.

use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    os::unix::fs::{PermissionsExt as _, symlink},
};

use rustix::{
    fs::{Mode, OFlags},
    pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt},
    termios::{LocalModes, tcgetattr},
};

use super::{
    control_plane::{ControlPlane, KEY},
    program::Shell,
};

const CONFIG: &str = ".config/wcdn/config.toml";
const KEY_FILE: &str = ".config/wcdn/credentials/default";

#[tokio::test]
async fn the_key_comes_from_a_link_a_file_the_environment_or_standard_input() {
    let control_plane = ControlPlane::start().await;
    let url = control_plane.url();
    for (shell, input, line) in [
        (Shell::bare(), "", format!("login {url}/files#key={KEY}")),
        (Shell::bare(), "", format!("login {url} --api-key-file key")),
        (Shell::bare().set("WCDN_API_KEY", KEY), "", format!("login {url}")),
        (Shell::bare(), KEY, format!("login {url}")),
    ] {
        shell.file("key", KEY);
        let printed = shell.pipe(input, &line).await.done();
        assert!(printed.contains(&format!("logged in to {url} with API key \"ci\"")), "{printed}");
        assert!(!printed.contains(KEY), "{printed}");
        assert_eq!(fs::read_to_string(shell.path(KEY_FILE)).unwrap(), KEY);
        for name in [CONFIG, KEY_FILE] {
            assert_eq!(fs::metadata(shell.path(name)).unwrap().permissions().mode() & 0o777, 0o600);
        }
        assert_eq!(shell.run("status --json").await.json()["endpoint"], url.as_str());
    }
}

#[tokio::test]
async fn a_failed_login_saves_nothing_and_never_uses_a_saved_key() {
    let control_plane = ControlPlane::start().await;
    let (shell, url) = (Shell::bare(), control_plane.url());
    let before = "api_key_file = \"key\"\n";
    let config = shell.file(CONFIG, before);
    shell.file(".config/wcdn/key", KEY);
    for (line, code) in [
        (format!("login {url}/#key=wcdn_wrong"), 3),
        ("login nowhere#key=wcdn_wrong".to_owned(), 2),
        (format!("login {url}"), 2),
    ] {
        let error = shell.run(&line).await.failed(code);
        assert!(!error.contains("wcdn_wrong"), "{error}");
        assert_eq!(fs::read_to_string(&config).unwrap(), before);
        assert!(!shell.path(KEY_FILE).exists());
    }
}

#[tokio::test]
async fn a_named_profile_is_added_to_a_linked_file_that_keeps_its_content() {
    let control_plane = ControlPlane::start().await;
    let (shell, url) = (Shell::bare(), control_plane.url());
    let before = "# Shared with the team.\n[profile.old]\napi_key_file = \"old\" # read-only\n";
    let target = shell.file(".config/wcdn/dotfile.toml", before);
    symlink(&target, shell.path(CONFIG)).unwrap();
    let line = format!("login {url}#key={KEY} --profile prod --json");
    assert_eq!(shell.run(&line).await.json()["profile"], "prod");
    shell.run(&line).await.done();
    let added =
        format!("[profile.prod]\nendpoint = \"{url}\"\napi_key_file = \"credentials/prod\"\n");
    assert_eq!(fs::read_to_string(target).unwrap(), format!("{before}\n{added}"));
    shell.run("status --profile prod").await.done();
    assert!(shell.run("status").await.failed(2).starts_with("no API key"));
}

#[tokio::test]
async fn a_variable_that_overrides_the_login_causes_a_warning() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::bare().set("WCDN_API_KEY", "wcdn_other");
    let ran = shell.run(&format!("login {}#key={KEY}", control_plane.url())).await;
    let warning = "wcdn: WCDN_API_KEY is set and overrides this login; run `unset WCDN_API_KEY`\n";
    assert_eq!((ran.code, ran.stderr.as_str()), (Some(0), warning));
}

#[tokio::test]
async fn an_empty_key_variable_allows_a_login_but_does_not_select_it() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::bare().set("WCDN_API_KEY", "");
    shell.pipe(KEY, &format!("login {}", control_plane.url())).await.done();
    let error = shell.run("whoami").await.failed(2);
    assert!(error.starts_with("WCDN_API_KEY is set but empty"), "{error}");
}

#[tokio::test]
async fn an_empty_endpoint_variable_does_not_log_out() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::bare().set("WCDN_ENDPOINT", "");
    shell.pipe(KEY, &format!("login {}", control_plane.url())).await.done();
    let error = shell.run("logout").await.failed(2);
    assert!(error.starts_with("WCDN_ENDPOINT is set but empty"), "{error}");
    shell.run("whoami --profile default").await.done();
}

#[tokio::test]
async fn the_prompt_does_not_echo_the_key() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::bare();
    let screen = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    grantpt(&screen).unwrap();
    unlockpt(&screen).unwrap();
    let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
    let name = ptsname(&screen, Vec::new()).unwrap();
    let terminal = rustix::fs::open(name, flags, Mode::empty()).unwrap();
    let mut command = shell.command(&format!("login {} -q", control_plane.url()));
    command.stdin(terminal.try_clone().unwrap()).stderr(terminal.try_clone().unwrap());
    let mut child = command.spawn().unwrap();
    drop(command);
    let user = tokio::task::spawn_blocking(move || {
        let (mut screen, mut prompt, mut next) = (File::from(screen), [0; 9], [0; 2]);
        screen.read_exact(&mut prompt).unwrap();
        assert_eq!(&prompt, b"API key: ");
        writeln!(screen, "{KEY}").unwrap();
        screen.read_exact(&mut next).unwrap();
        (screen, next)
    });
    assert!(child.wait().await.unwrap().success());
    let (_screen, next) = user.await.unwrap();
    assert_eq!(&next, b"\r\n", "only a line end follows the prompt");
    assert!(tcgetattr(&terminal).unwrap().local_modes.contains(LocalModes::ECHO));
}
