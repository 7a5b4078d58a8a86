//! The commands, and what each means for scripts.

use clap::CommandFactory as _;
use clap_complete::Shell;
use futures_util::future::LocalBoxFuture;

use crate::{
    args::{
        Args, AuditArgs, AuditCommand, BlocksArgs, BlocksCommand, CacheCommand, Command,
        ConnectionArgs, DoctorCommand, PinsCommand, VaultsArgs, VaultsGroup,
    },
    client::Client,
    config::Connection,
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
};

mod alerts;
mod audit;
mod blocks;
mod change;
mod confirm;
mod delivery;
mod doctor;
mod download;
mod events;
mod explain;
mod export;
mod files;
mod follow;
mod hooks;
mod identity;
mod import;
mod keep_warm;
mod keys;
mod limits;
mod links;
mod login;
mod logout;
mod members;
mod nodes;
mod origins;
mod pages;
mod pins;
mod preload;
mod propagation;
mod publicity;
mod purge;
mod regions;
mod reserved_names;
mod secrets;
mod server_side_encryption;
mod site_option;
mod sites;
mod stats;
mod status;
mod team;
mod tenants;
mod upload;
mod usage;
mod vaults;
mod webhooks;

use audit::verify::Expected;
use change::Asked;

/// Carries out a command.
// Without type erasure, each layer of `block_on` compiles its own copy of every command's drop code.
#[inline(never)]
pub(crate) fn run(
    connection: ConnectionArgs,
    command: Command,
    output: Output,
) -> LocalBoxFuture<'static, Result<CommandOutcome, Failure>> {
    Box::pin(dispatch(connection, command, output))
}

async fn dispatch(
    connection: ConnectionArgs,
    command: Command,
    output: Output,
) -> Result<CommandOutcome, Failure> {
    let connect = async || {
        Client::connect(Connection::read(connection.clone(), |name| std::env::var_os(name))?).await
    };
    let output = &output;
    match command {
        Command::Login(args) => Box::pin(login::run(&connection, output, args)).await,
        Command::Logout => Box::pin(logout::run(&connection, output)).await,
        Command::Whoami => keys::whoami(&mut connect().await?, output).await,
        Command::Hosting(command) => Box::pin(sites::run(connect, output, command)).await,
        // What can be wrong with the arguments is told before there is a connection.
        Command::Upload(args) => {
            let asked = upload::PreparedUpload::prepare(*args, output).await?;
            asked.execute(&mut connect().await?, output).await
        }
        Command::Files(args) => files::run(&mut connect().await?, output, *args).await,
        Command::Vaults(args) => Box::pin(run_vaults(connect, output, *args)).await,
        Command::Download(args) => download::run(&mut connect().await?, output, args).await,
        Command::Links(args) => links::run(&mut connect().await?, output, args).await,
        Command::Purge(args) => {
            let asked = purge::PurgeCommand::from_args(*args)?;
            asked.confirm()?;
            asked.execute(&mut connect().await?, output).await
        }
        Command::Blocks(args) => Box::pin(run_blocks(connect, output, args)).await,
        Command::Cache(command) => Box::pin(run_cache(connect, output, command)).await,
        Command::Edges(args) => Box::pin(nodes::run(&mut connect().await?, output, args)).await,
        Command::Alerts(args) => alerts::run(&mut connect().await?, output, *args).await,
        Command::Origins(args) => {
            let asked = origins::Asked::read(args)?;
            origins::run(&mut connect().await?, output, asked).await
        }
        Command::Keys(args) => keys::run(&mut connect().await?, output, args).await,
        Command::Team(command) => {
            Box::pin(team::run(&mut connect().await?, &connection, output, *command)).await
        }
        Command::Webhooks(args) => webhooks::run(&mut connect().await?, output, *args).await,
        Command::Stats(args) => stats::run(&mut connect().await?, output, *args).await,
        Command::Usage(args) => Box::pin(usage::show(&mut connect().await?, output, args)).await,
        Command::Tenants(command) => {
            Box::pin(tenants::run(&mut connect().await?, output, command)).await
        }
        Command::Audit(args) => Box::pin(audit_log(connect, output, *args)).await,
        Command::Status { jobs } => status::show(&mut connect().await?, output, jobs).await,
        Command::Doctor(mut args) => match args.command.take() {
            Some(DoctorCommand::Walrus(args)) => Box::pin(doctor::walrus::run(output, *args)).await,
            None => doctor::run(&mut connect().await?, output, args).await,
        },
        Command::Completions { shell } => completions(output, shell),
    }
}

async fn run_vaults(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    args: VaultsArgs,
) -> Result<CommandOutcome, Failure> {
    use VaultsGroup as C;
    let Some(command) = args.command else {
        return vaults::list(&mut connect().await?, output, args.list).await;
    };
    match command {
        C::Manage(command) => vaults::run(&mut connect().await?, output, *command).await,
        C::Export(args) => export::run(&mut connect().await?, output, args).await,
        C::Import(args) => {
            let import = import::ImportAction::from_args(args)?;
            import.execute(&mut connect().await?, output).await
        }
        C::Members(args) => members::run(&mut connect().await?, output, args).await,
        C::Invitations(args) => members::run_invitations(&mut connect().await?, output, args).await,
        C::Join { code } => members::join(&mut connect().await?, output, &code).await,
        C::Identity => identity::show(output),
    }
}

async fn run_blocks(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    args: BlocksArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command.unwrap_or(BlocksCommand::List) {
        BlocksCommand::List => blocks::list(&mut connect().await?, output).await,
        BlocksCommand::Create(args) => {
            let (change, urls) = Asked::block(&args)?;
            let result = change.make(&mut connect().await?, output, &args.wait).await;
            result.map_err(|failure| failure.with_list_lines(&urls))
        }
        BlocksCommand::Delete(args) => {
            let (change, urls) = Asked::unblock(&args)?;
            let result = change.make(&mut connect().await?, output, &args.wait).await;
            result.map_err(|failure| failure.with_list_lines(&urls))
        }
        BlocksCommand::Import(args) => {
            blocks::Import::read(args)?.make(&mut connect().await?, output).await
        }
    }
}

async fn run_cache(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    command: CacheCommand,
) -> Result<CommandOutcome, Failure> {
    match command {
        CacheCommand::Explain(args) => explain::id(&mut connect().await?, output, args.id).await,
        CacheCommand::Preload(args) => {
            preload::Preload::read(&args)?.make(&mut connect().await?, output).await
        }
        CacheCommand::Hooks(args) => hooks::run(&mut connect().await?, output, args).await,
        CacheCommand::Pins { command, list } => match command.unwrap_or(PinsCommand::List(list)) {
            PinsCommand::List(args) => pins::list(&mut connect().await?, output, args.state).await,
            PinsCommand::Create(args) => {
                pins::Pin::read(&args)?.make(&mut connect().await?, output).await
            }
            PinsCommand::Delete(args) => {
                Asked::unpin(&args)?.make(&mut connect().await?, output, &args.wait).await
            }
        },
    }
}

async fn audit_log(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    args: AuditArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command.unwrap_or(AuditCommand::List(args.list)) {
        AuditCommand::List(list) => {
            audit::list(&mut connect().await?, output, list.filter, list.limit).await
        }
        AuditCommand::Export { filter, format, to } => {
            audit::export(&mut connect().await?, output, filter, format, to).await
        }
        // Nobody is asked.
        AuditCommand::Verify { file, issuer_key, after, max_age } => {
            let expected = Expected { issuer_key, after, max_age };
            audit::verify::run(output, &file, &expected)
        }
    }
}

fn completions(output: &Output, shell: Shell) -> Result<CommandOutcome, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Args::command(), "wcdn", &mut script);
    output.write(&String::from_utf8_lossy(&script))?;
    Ok(CommandOutcome::Done)
}
