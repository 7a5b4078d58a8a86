//! Keyless CI and offboarding with the CLI, and sessions on several control planes.

use std::time::Duration;

use http::StatusCode;
use serde_json::{Value, json};
use tokio::{process::Command, time::Instant};
use wcdn_dev::oidc::Issuer;
use wcdn_tests::{Fleet, eventually, program::program, sites, timed};

use crate::cli::transfers::User;

/// A GitHub Actions job, which has no secret.
struct Job {
    user: User,
    url: String,
    environment: [(&'static str, String); 2],
}

impl Job {
    fn new(fleet: &Fleet, issuer: &Issuer, branch: &str) -> Self {
        let claims = json!({
            "sub": "repo:acme/blog", "repository_id": "74", "repository_owner_id": "9",
            "ref": format!("refs/heads/{branch}"), "event_name": "push",
        });
        let user = User::of(fleet);
        user.write("dist/index.html", branch);
        let url = format!("http://{}", fleet.cluster.control_plane().unwrap().grpc);
        Self { user, url, environment: issuer.job_environment(&claims) }
    }

    /// Returns the exit code and standard error.
    async fn run(&self, line: &str) -> (i32, String) {
        let mut command = Command::new(program("wcdn"));
        command.args(line.split(' ')).current_dir(&self.user.home).env_clear();
        command.env("HOME", self.user.home.path()).envs(self.environment.clone());
        let output = command.stdin(std::process::Stdio::null()).output().await.unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    }

    async fn expect(&self, line: &str, code: i32) {
        let (actual, errors) = self.run(line).await;
        assert_eq!(actual, code, "{line}: {errors}");
    }

    async fn log_in(&self, rule: &str, code: i32) {
        self.expect(&format!("login {} --trust-rule {rule}", self.url), code).await;
    }

    fn token(&self) -> String {
        std::fs::read_to_string(self.user.home.path().join(".config/wcdn/credentials/default"))
            .unwrap()
    }
}

/// Creates the site `blog` and its trust rules. Returns the workflow.
async fn trust(user: &User, issuer: &Issuer) -> String {
    user.succeed("sites create blog").await;
    let claims = "--claim repository_id=74 --claim repository_owner_id=9";
    user.succeed(&format!("team trust create blog --site blog --issuer {} {claims}", issuer.url()))
        .await
        .0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_deploys_without_a_secret_and_only_the_main_branch_goes_live() {
    let (fleet, _) = sites::fleet(|it| it.control.sso.allow_private = true).await;
    let issuer = Issuer::start().await.unwrap();
    let workflow = trust(&User::of(&fleet), &issuer).await;
    let main = Job::new(&fleet, &issuer, "main");
    let feature = Job::new(&fleet, &issuer, "feature");
    let commands: Vec<&str> =
        workflow.lines().filter_map(|it| it.trim().strip_prefix("wcdn ")).collect();
    assert_eq!(commands.len(), 4, "{workflow}");
    let one_run_per_branch = "\nconcurrency:\n  group: ${{ github.workflow }}-${{ github.ref }}\n  cancel-in-progress: false\n";
    assert!(workflow.contains(one_run_per_branch), "{workflow}");
    for (job, commands) in [&main, &feature].into_iter().zip(commands.chunks(2)) {
        for command in commands {
            let line = command.replace("\"$GITHUB_REF_NAME\"", "feature").replace('\'', "");
            job.expect(&line, 0).await;
        }
    }

    feature.log_in("blog", 3).await;
    for line in ["deploy dist --site blog", "rollback --site blog", "sites delete blog"] {
        feature.expect(line, 3).await;
    }
    main.expect("sites delete blog", 3).await;
    for (host, page) in [("blog.localhost", "main"), ("feature--blog.localhost", "feature")] {
        let reply = sites::get(&fleet, 0, host, "/").await;
        assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, page.as_bytes()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_works_and_ends_on_every_control_plane() {
    let fleet = Fleet::single(|topology| {
        topology.control_plane = true;
        topology.control_planes = 2;
        topology.control.sso.allow_private = true;
    })
    .await;
    let issuer = Issuer::start().await.unwrap();
    trust(&User::of(&fleet), &issuer).await;
    let job = Job::new(&fleet, &issuer, "main");
    job.log_in("blog", 0).await;
    let replicas = fleet.cluster.control_planes().map(|it| User::at(it.grpc, &job.token()));
    let replicas: Vec<User> = replicas.collect();
    assert_eq!(replicas.len(), 2);
    for replica in &replicas {
        replica.succeed("whoami").await;
    }

    job.expect("logout", 0).await;
    let revoked_at = Instant::now();
    for replica in &replicas {
        let has_ended = || async { replica.run("whoami").await.status.code() == Some(3) };
        eventually("the session has ended", has_ended).await;
    }
    timed::assert_within(revoked_at.elapsed(), Duration::from_secs(5));
}

#[tokio::test(flavor = "multi_thread")]
async fn offboarding_revokes_what_a_key_leaves_behind_only_on_request() {
    let (fleet, _) = sites::fleet(|topology| {
        topology.regions = 1;
        topology.control.sso.allow_private = true;
    })
    .await;
    let issuer = Issuer::start().await.unwrap();
    let operator = User::of(&fleet);
    let grpc = fleet.cluster.control_plane().unwrap().grpc;
    let (key, _) = operator.succeed("keys create leaver --scope * --all-tenants -q").await;
    let leaver = User::at(grpc, key.trim());
    trust(&leaver, &issuer).await;
    let (key, _) = leaver.succeed("keys create child --role viewer --all-tenants -q").await;
    let child = User::at(grpc, key.trim());
    leaver.succeed("domains create leaver.example.com --site blog").await;
    let job = Job::new(&fleet, &issuer, "main");
    job.log_in("blog", 0).await;
    let offboard = async |options: &str| {
        let (lines, _) =
            operator.succeed(&format!("team offboard --key leaver --json {options}")).await;
        let report: Value = serde_json::from_str(lines.lines().last().unwrap()).unwrap();
        let kinds =
            report["remains"].as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap());
        Vec::from_iter(kinds).join(" ")
    };

    assert_eq!(leaver.run("team offboard --key leaver").await.status.code(), Some(2));
    assert_eq!(offboard("").await, "child_key trust_rule trust_rule domain");
    assert_eq!(leaver.run("whoami").await.status.code(), Some(3));
    assert_eq!(offboard("--revoke trust_rule").await, "child_key domain");
    job.expect("whoami", 3).await;
    child.succeed("whoami").await;
    assert_eq!(offboard("--revoke all").await, "");
    assert_eq!(child.run("whoami").await.status.code(), Some(3));
}
