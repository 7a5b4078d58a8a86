//! The steps that `init` and `enable-uploads` print.

use std::path::{Path, PathBuf};

use wcdn_config::Config;

use super::{InitArgs, SYSTEM_DIR, public_api, rehearsal};

const REHEARSAL_CLI: &str = "wcdn --profile rehearsal";

/// Prints the steps after `init`. `is_replacement` is true if the server has the keys of a lost one.
pub(super) fn print_after_init(args: &InitArgs, config: &Config, is_replacement: bool) {
    let dir = args.dir.as_path();
    if args.network == rehearsal::NETWORK {
        print(&rehearsal_steps(args, config, is_replacement));
    } else {
        print(&server_steps(args, config, is_replacement));
        warn_about_directory(dir);
    }
    if args.no_uploads {
        let option = match dir == Path::new(SYSTEM_DIR) {
            true => String::new(),
            false => format!(" --dir {}", dir.display()),
        };
        println!("\nTo accept uploads later, run: wcdn-control-plane enable-uploads{option}");
    }
}

/// Prints the steps after `enable-uploads`.
pub(super) fn print_after_enable_uploads(dir: &Path, network: &str, config: &Config) {
    let is_rehearsal = network == rehearsal::NETWORK;
    let mut steps = Vec::new();
    if config.backup.location().is_none() {
        steps.push(
            "Backups are off, and only the database will have the names and keys of uploaded files.\n   \
             To turn them on, follow \"Set up\" in docs/operations/backup-single-server.md."
                .to_owned(),
        );
    }
    if is_rehearsal {
        steps.push("Restart the control plane.".to_owned());
    } else {
        steps.push(
            "With walrus installed in /usr/local/bin, start the publisher and restart the control plane:\n     \
             systemctl enable --now wcdn-publisher\n     \
             systemctl restart wcdn-control-plane"
                .to_owned(),
        );
        steps.push(funding_step(network));
    }
    let cli = if is_rehearsal { REHEARSAL_CLI } else { "wcdn" };
    steps.push(format!(
        "Check the server. If the origin pool lacks the publisher, run the command that this \
         prints:\n     {cli} doctor"
    ));
    print(&steps);
    if !is_rehearsal {
        warn_about_directory(dir);
    }
}

fn server_steps(args: &InitArgs, config: &Config, is_replacement: bool) -> Vec<String> {
    let host = args.host();
    let api = config.listen.http;
    let has_publisher = !args.no_uploads;
    let start = if has_publisher {
        "With walrus installed in /usr/local/bin, start the services:\n     \
         systemctl enable --now wcdn-publisher wcdn-control-plane wcdn-node"
    } else {
        "Start the services:\n     systemctl enable --now wcdn-control-plane wcdn-node"
    };
    let mut steps = vec![
        args.backups.next_step(&args.dir, is_replacement, has_publisher),
        format!(
            "Point {host} at this server, and open TCP ports 80 and 443.\n   \
             Sites cannot use this name or its subdomains."
        ),
        start.to_owned(),
    ];
    if is_replacement {
        steps.push(format!(
            "Log in with one of your existing API keys, and check the server:\n     \
             wcdn login http://{api} --api-key-file FILE\n     \
             wcdn doctor"
        ));
        steps.extend(has_publisher.then(|| {
            "Only if you could not restore the wallets, fund the first address that this \
             command prints:\n     \
             wcdn-publisher wallets"
                .to_owned()
        }));
    } else {
        steps.extend(has_publisher.then(|| funding_step(&args.network)));
        steps.push(format!(
            "Log in:\n     wcdn login http://{api} --api-key-file {}",
            first_key_path(config).display()
        ));
        steps.extend(args.no_uploads.then(|| follow_step("wcdn", &format!("https://{host}"))));
    }
    steps.extend(args.public_api.then(|| public_api::next_step(host)));
    steps
}

fn rehearsal_steps(args: &InitArgs, config: &Config, is_replacement: bool) -> Vec<String> {
    let dir = args.dir.display();
    let (first_step, key_file) = match args.backups.recovery_path().filter(|_| is_replacement) {
        Some(path) => (
            format!(
                "With the simulator still running, recover the database:\n     \
                 wcdn-control-plane --config {dir}/control-plane.toml recover --recovery-file {}",
                path.display()
            ),
            PathBuf::from("FILE_WITH_AN_EXISTING_KEY"),
        ),
        None => (
            "Start the Walrus simulator, unless it is running:\n     \
             wcdn-dev --data simulator walrus > simulator.log 2>&1 &"
                .to_owned(),
            first_key_path(config),
        ),
    };
    vec![
        first_step,
        format!(
            "Start the control plane and the edge:\n     \
             wcdn-control-plane --config {dir}/control-plane.toml > control-plane.log 2>&1 &\n     \
             wcdn-node --config {dir}/edge.toml > edge.log 2>&1 &"
        ),
        format!(
            "Log in:\n     wcdn login http://{} --profile rehearsal --api-key-file {}",
            config.listen.http,
            key_file.display()
        ),
        match args.no_uploads {
            true => follow_step(REHEARSAL_CLI, rehearsal::EDGE_URL),
            false => "Continue with docs/production/rehearsal.md.".to_owned(),
        },
    ]
}

fn funding_step(network: &str) -> String {
    let (funding, exchange) = if network == "testnet" {
        (
            "Request 8 SUI at https://faucet.sui.io for",
            "\n   Then exchange half of it for WAL:\n     wcdn-publisher get-wal",
        )
    } else {
        ("Send at least 20 WAL and 15 SUI to", "")
    };
    format!(
        "{funding} the first address that this command prints:\n     \
         wcdn-publisher wallets{exchange}"
    )
}

fn follow_step(cli: &str, edge_url: &str) -> String {
    format!(
        "Serve the blobs that your Sui address owns, to anyone:\n     \
         {cli} vaults follow media YOUR_ADDRESS --access public\n   \
         Each blob is then at {edge_url}/cdn/BLOB_ID. For a thumbnail, add ?width=256.\n   \
         To add other blobs, see docs/guides/your-blobs.md."
    )
}

fn first_key_path(config: &Config) -> PathBuf {
    config.store.path.with_file_name("first.key")
}

fn print(steps: &[String]) {
    println!("\nNext steps:");
    for (index, step) in steps.iter().enumerate() {
        println!("{}. {step}", index + 1);
    }
}

fn warn_about_directory(dir: &Path) {
    if dir != Path::new(SYSTEM_DIR) {
        println!(
            "\nThe systemd units read only {SYSTEM_DIR}. To use them, run init without --dir."
        );
    }
}
