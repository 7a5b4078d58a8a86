//! `wcdn logout`.

use std::fs;

use super::{
    control_plane::{ControlPlane, KEY},
    program::Shell,
};

#[tokio::test]
async fn logout_removes_only_the_key_that_login_saved() {
    let shell = Shell::bare();
    let login = "api_key_file = \"credentials/default\"\n";
    let text =
        format!("# mine\n[profile.default]\n{login}[profile.own]\napi_key_file = 'own.key'\n");
    let config = shell.file(".config/wcdn/config.toml", &text);
    let [saved, own] = ["credentials/default", "own.key"]
        .map(|name| shell.file(&format!(".config/wcdn/{name}"), "key"));

    assert_eq!(shell.run("logout --profile own --json").await.json()["removed"], false);
    assert!(shell.run("logout --profile typo").await.failed(2).starts_with("no profile"));
    assert!(shell.run("logout --endpoint other.test:1").await.failed(2).contains("key was kept"));
    assert!(shell.run("logout").await.done().contains("stays valid"));
    assert_eq!(fs::read_to_string(config).unwrap(), text);
    assert!(!saved.exists() && own.exists());

    let again = shell.set("WCDN_API_KEY", "key").run("logout").await;
    assert!(again.code == Some(0) && again.stderr.contains("WCDN_API_KEY is set"), "{again:?}");
}

#[tokio::test]
async fn a_logged_out_profile_does_not_use_the_top_level_key() {
    let control_plane = ControlPlane::start().await;
    let url = control_plane.url();
    for profile in ["", " --profile prod"] {
        let (shell, status) = (Shell::bare(), format!("status{profile}"));
        shell.file(".config/wcdn/config.toml", "api_key_file = 'top.key'");
        shell.file(".config/wcdn/top.key", KEY);
        for _login in 0..2 {
            shell.pipe(KEY, &format!("login {url}{profile}")).await.done();
            shell.run(&status).await.done();
            shell.run(&format!("logout --endpoint {url}/{profile}")).await.done();
            assert_eq!(
                shell.run(&status).await.failed(2),
                format!("logged out; run `wcdn login URL{profile}`")
            );
        }
        shell.set("WCDN_API_KEY", KEY).run(&status).await.done();
    }
}
