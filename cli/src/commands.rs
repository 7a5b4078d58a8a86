//! The commands, and what each means for scripts.

use clap::CommandFactory as _;
use clap_complete::Shell;

use crate::{
    args::{Args, AuditArgs, AuditCommand, BlocksArgs, BlocksCommand, Command, ConnectionArgs},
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
mod doctor;
mod download;
mod events;
mod explain;
mod export;
mod files;
mod hooks;
mod identity;
mod import;
mod keys;
mod links;
mod login;
mod members;
mod nodes;
mod origins;
mod pins;
mod preload;
mod propagation;
mod purge;
mod reserved_names;
mod secrets;
mod server_side_encryption;
mod sites;
mod stats;
mod status;
mod tenants;
mod upload;
mod usage;
mod vaults;
mod webhooks;

use audit::verify::Expected;
use change::Asked;

/// Carries out a command.
pub(crate) async fn run(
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
        Command::Hosting(command) => Box::pin(sites::run(connect, output, command)).await,
        // What can be wrong with the arguments is told before there is a connection.
        Command::Upload(args) => {
            let asked = upload::PreparedUpload::prepare(*args)?;
            asked.execute(&mut connect().await?, output).await
        }
        Command::Files(args) => files::run(&mut connect().await?, output, *args).await,
        Command::Vaults(args) => vaults::run(&mut connect().await?, output, *args).await,
        Command::Members(args) => members::run(&mut connect().await?, output, *args).await,
        Command::Join { code } => members::join(&mut connect().await?, output, &code).await,
        Command::Download(args) => download::run(&mut connect().await?, output, args).await,
        // Nobody is asked.
        Command::Identity => identity::show(output),
        Command::Link(args) => links::create(&mut connect().await?, output, args).await,
        Command::Links(args) => links::run(&mut connect().await?, output, args).await,
        Command::Import(args) => {
            let asked = import::ImportAction::from_args(args)?;
            asked.execute(&mut connect().await?, output).await
        }
        Command::Export(args) => export::run(&mut connect().await?, output, args).await,
        Command::Purge(args) => {
            let asked = purge::PurgeCommand::from_args(*args)?;
            asked.confirm()?;
            asked.execute(&mut connect().await?, output).await
        }
        Command::Block(args) => {
            let asked = Asked::block(&args)?;
            asked.make(&mut connect().await?, output, &args.wait).await
        }
        Command::Unblock(args) => {
            let asked = Asked::unblock(&args)?;
            asked.make(&mut connect().await?, output, &args.wait).await
        }
        Command::Pin(args) => {
            let asked = pins::Pin::read(&args)?;
            asked.make(&mut connect().await?, output).await
        }
        Command::Unpin(args) => {
            let asked = Asked::unpin(&args)?;
            asked.make(&mut connect().await?, output, &args.wait).await
        }
        Command::Pins(args) => pins::list(&mut connect().await?, output, args.state).await,
        Command::Preload(args) => {
            let asked = preload::Preload::read(&args)?;
            asked.make(&mut connect().await?, output).await
        }
        Command::Barrier(wait) => Asked::Barrier.make(&mut connect().await?, output, &wait).await,
        Command::Receipt(args) => change::receipt(&mut connect().await?, output, &args).await,
        Command::Blocks(BlocksArgs { command: None }) => {
            blocks::list(&mut connect().await?, output).await
        }
        Command::Blocks(BlocksArgs { command: Some(BlocksCommand::Import(args)) }) => {
            let asked = blocks::Import::read(args)?;
            asked.make(&mut connect().await?, output).await
        }
        Command::Nodes(args) => nodes::run(&mut connect().await?, output, args).await,
        Command::Alerts(args) => alerts::run(&mut connect().await?, output, *args).await,
        Command::Origins(args) => {
            let asked = origins::Asked::read(args)?;
            origins::run(&mut connect().await?, output, asked).await
        }
        Command::Events(args) => events::tail(&mut connect().await?, output, &args).await,
        Command::Explain(args) => explain::id(&mut connect().await?, output, args.id).await,
        Command::Keys(args) => keys::run(&mut connect().await?, output, args).await,
        Command::Hooks(args) => hooks::run(&mut connect().await?, output, args).await,
        Command::Webhooks(args) => webhooks::run(&mut connect().await?, output, *args).await,
        Command::Stats(args) => stats::run(&mut connect().await?, output, *args).await,
        Command::Usage { owner } => {
            usage::show(&mut connect().await?, output, owner.unwrap_or_default()).await
        }
        Command::Owners(command) => {
            tenants::run_owners(&mut connect().await?, output, command).await
        }
        Command::Audit(args) => Box::pin(audit_log(connect, output, *args)).await,
        Command::Status => status::show(&mut connect().await?, output).await,
        Command::Doctor(args) => doctor::run(&mut connect().await?, output, args).await,
        Command::Completions { shell } => completions(output, shell),
    }
}

async fn audit_log(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    args: AuditArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command {
        None => audit::list(&mut connect().await?, output, args.filter, args.limit).await,
        Some(AuditCommand::Export { filter, format, to }) => {
            audit::export(&mut connect().await?, output, filter, format, to).await
        }
        // Nobody is asked.
        Some(AuditCommand::Verify { file, issuer_key, after, max_age }) => {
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
