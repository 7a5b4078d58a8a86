//! `wcdn-node`: the edge as a program.

use std::{
    ffi::{c_int, c_long},
    process::ExitCode,
};

use clap::Parser;
use wcdn_daemon::{
    Failure, Reload, Signals,
    args::{Common, HasCommon},
    config::{self, ConfigError},
    listen, probe,
    supervisor::Supervisor,
};
use wcdn_node::{Config, Listeners, Node, Reloaded, Secrets, start};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const EXAMPLES: &str = "\
Examples:
  # Serve Walrus mainnet at http://127.0.0.1:4510 with the default settings
  wcdn-node

  # Validate a configuration file, then start the edge with it
  wcdn-node --config edge.toml --check-config
  wcdn-node --config edge.toml

  # Override one setting with an environment variable
  WCDN_CACHE__MEMORY=4GiB wcdn-node --config edge.toml

  # Check whether the running edge is ready
  wcdn-node --config edge.toml --probe";

/// Run a WCDN edge: a caching server that fetches Walrus blobs from aggregators, verifies them
/// against their blob IDs, and serves them to viewers.
///
/// Without --config, the edge uses the default settings and serves all of Walrus mainnet. Any
/// configuration key can also be set with an environment variable: for example,
/// WCDN_CACHE__MEMORY sets cache.memory.
#[derive(Debug, Parser)]
#[command(name = "wcdn-node", after_help = EXAMPLES)]
struct Args {
    #[command(flatten)]
    common: Common,
    /// Check whether the edge running with this configuration is ready. Exits with status 0 if it is.
    #[arg(long, conflicts_with = "check_config")]
    probe: bool,
    /// With --check-config, do not read key, password and certificate files. Use it to validate a
    /// configuration before its secrets exist.
    #[arg(long, env = "WCDN_SKIP_SECRETS")]
    skip_secrets: bool,
    /// Fail /readyz until this edge has the sites and names that its region's other edges serve.
    /// By default, the edge is ready after control.start_grace at the latest.
    #[arg(long, env = "WCDN_READY_REQUIRES_STATE")]
    ready_requires_state: bool,
}

impl HasCommon for Args {
    fn common(&self) -> &Common {
        &self.common
    }
}

fn main() -> ExitCode {
    configure_allocator();
    wcdn_daemon::run("wcdn-node", |args: Args, signals| async move {
        let config = read(&args)?;
        config.check()?;
        if args.probe {
            return probe::ready(config.listen.admin).await.map_err(Failure::other);
        }
        if !(args.common.check_config && args.skip_secrets) {
            Secrets::read(&config)?;
        }
        if args.common.check_config {
            return Ok(());
        }
        let Signals { shutdown, reload } = signals;
        let binding = listen::when_free(|| Listeners::bind(&config));
        let doors = binding.await.map_err(Failure::other)?;
        let node = start(config, doors, shutdown.clone()).map_err(Failure::other)?;
        let supervisor = Supervisor::start(node.health(), &shutdown);
        let reloading = reload_when_asked(&node, &args, reload);
        shutdown.run_until_cancelled(reloading).await;
        node.join().await;
        supervisor.join().await;
        Ok(())
    })
}

/// Keeps freed memory for ten seconds, unless `MIMALLOC_PURGE_DELAY` is set. Call this before other threads start.
///
/// With mimalloc's default of 10 ms, a full cache returns the memory of evicted entries to the kernel, and then takes page faults
/// for the entries that replace them.
#[expect(unsafe_code, reason = "the mimalloc crate does not wrap its options")]
fn configure_allocator() {
    /// `mi_option_purge_delay` in `mimalloc.h`, in milliseconds.
    const PURGE_DELAY: c_int = 15;
    /// `mi_option_arena_purge_mult`, which multiplies that delay for whole segments. Its default is 10.
    const ARENA_PURGE_FACTOR: c_int = 24;
    unsafe extern "C" {
        fn mi_option_set_default(option: c_int, value: c_long);
    }
    // SAFETY: the function checks the option's number, and takes no pointers.
    unsafe {
        mi_option_set_default(PURGE_DELAY, 10_000);
        mi_option_set_default(ARENA_PURGE_FACTOR, 1);
    }
}

fn read(args: &Args) -> Result<Config, ConfigError> {
    let mut config: Config = config::load(args.common.config.as_deref(), config::variables())?;
    config.ready_requires_state = args.ready_requires_state;
    Ok(config)
}

/// Reads the configuration again at each request; one that cannot be used changes nothing.
async fn reload_when_asked(node: &Node, args: &Args, mut reload: Reload) {
    loop {
        reload.requested().await;
        let reloaded =
            read(args).map_err(Failure::from).and_then(|config| Ok(node.reload(&config)?));
        match reloaded {
            Ok(Reloaded { needs_restart }) if needs_restart.is_empty() => {
                tracing::info!("configuration reloaded");
            }
            Ok(Reloaded { needs_restart }) => {
                tracing::warn!(
                    ?needs_restart,
                    "configuration reloaded; some changes take effect only after a restart"
                );
            }
            Err(failure) => {
                let error: &dyn std::error::Error = &failure;
                tracing::warn!(error, "cannot reload the configuration; keeping the previous one");
            }
        }
    }
}
