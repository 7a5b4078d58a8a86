//! Arguments of `wcdn doctor`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::{BlobId, ByteSize, ObjectId, Span, billing::parse_wal};
use wcdn_walrus::BaseUrl;

use super::help::{self, examples};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct DoctorArgs {
    #[command(subcommand)]
    pub(crate) command: Option<DoctorCommand>,
    /// ID of a Walrus blob that each region downloads as a test, at most 16 MiB. By default, the test uses the blob in
    /// the control plane's health.known_blob setting, or else a public test blob
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) blob: Option<BlobId>,
    /// Also upload a small test file to this vault and wait until every region has it. The test upload costs money: it
    /// buys the shortest storage period that Walrus offers. Your API key needs the files:write scope to upload the test
    /// file
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) upload: Option<String>,
    /// How long to wait for the test upload
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(120), requires = "upload")]
    pub(crate) timeout: Span,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DoctorCommand {
    /// Check WCDN's assumptions about Walrus against a real or simulated network
    ///
    /// Runs one named case for each assumption about full nodes, publishers, aggregators and storage nodes. It runs on
    /// this host, and needs no deployment, API key or wallet. The report contains no credentials, so you can paste it
    /// into a bug report.
    ///
    /// On testnet, a public publisher pays for three blobs of random data and one renewal. On mainnet, the command only
    /// reads, unless you pass --publisher and --max-spend.
    ///
    /// The exit code is 1 if a case fails. With --quiet, only failures are printed. With --verbose, each case also shows
    /// its assumption and source.
    #[command(after_long_help = examples(&[
        "wcdn doctor walrus --network testnet",
        "wcdn doctor walrus --network mainnet --publisher http://127.0.0.1:31415 --max-spend 1",
    ]) + help::DOCTOR_WALRUS)]
    Walrus(Box<WalrusArgs>),
}

#[derive(Debug, ClapArgs)]
pub(crate) struct WalrusArgs {
    /// Walrus network, which sets the defaults of the other options
    #[arg(long, value_enum)]
    pub(crate) network: WalrusNetwork,
    /// Most WAL that the publisher may spend, at the current prices. Gas is extra. Cases that would exceed the limit are
    /// skipped, so 0 only reads. By default, mainnet allows no spending, and the other networks have no limit
    #[arg(long, value_name = "WAL", value_parser = parse_amount)]
    pub(crate) max_spend: Option<u64>,
    /// Publisher to store through. By default, the public one of Mysten Labs on testnet, and none on mainnet
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    pub(crate) publisher: Option<BaseUrl>,
    /// File with the secret that signs the publisher's tokens, as in the control plane's storing.tokens
    #[arg(long, value_name = "FILE")]
    pub(crate) publisher_secret_file: Option<PathBuf>,
    /// Size of the test part of a split file, up to 1 GiB. For your own publisher, use the control plane's
    /// uploads.part_size
    #[arg(long, value_name = "SIZE", default_value = "10MiB", value_parser = parse_part_size)]
    pub(crate) part_size: usize,
    /// Address of one of the publisher's wallets, to check payments, gas and refills. Repeat it for each wallet, starting
    /// with the main one. The publisher must store nothing else during the run
    #[arg(long = "wallet", value_name = "ADDRESS")]
    pub(crate) wallets: Vec<ObjectId>,
    /// WAL that the main wallet sends in one refill, as in the control plane's storing.refill_frost
    #[arg(long, value_name = "WAL", default_value = "6", value_parser = parse_amount)]
    pub(crate) refill: u64,
    /// Aggregator to read from. By default, the public one of Mysten Labs
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    pub(crate) aggregator: Option<BaseUrl>,
    /// Sui full node with gRPC. By default, the network's public one
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    pub(crate) full_node: Option<BaseUrl>,
    /// File with extra headers for the full node, one `name: value` on each line
    #[arg(long, value_name = "FILE")]
    pub(crate) full_node_headers_file: Option<PathBuf>,
    /// ID of the Walrus staking object, if it differs from the network's. Its storage nodes may have private addresses
    #[arg(long, value_name = "ID")]
    pub(crate) staking_object: Option<ObjectId>,
    /// ID of the Walrus system object, if it differs from the network's
    #[arg(long, value_name = "ID")]
    pub(crate) system_object: Option<ObjectId>,
    /// ID of a blob from an earlier epoch, at most 16 MiB. By default, the public test blob on testnet and mainnet
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) blob: Option<BlobId>,
    /// How long to retry a busy publisher, and to wait for a purchase to reach the other services
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(120))]
    pub(crate) timeout: Span,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum WalrusNetwork {
    /// The public test network
    Testnet,
    /// The production network, where storage costs money
    Mainnet,
    /// The simulator of `make run` or `wcdn-dev walrus`
    Local,
}

fn parse_url(text: &str) -> Result<BaseUrl, String> {
    match text.parse::<BaseUrl>() {
        Ok(url) if url.is_of_blobs() => Err("remove /v1/blobs from the end of the URL".to_owned()),
        parsed => parsed.map_err(|error| error.to_string()),
    }
}

fn parse_amount(text: &str) -> Result<u64, &'static str> {
    parse_wal(text).ok_or("expected an amount of WAL, such as 1 or 0.5")
}

/// Parses a size that fits in memory.
fn parse_part_size(text: &str) -> Result<usize, &'static str> {
    let bytes = text.parse().map(ByteSize::bytes).ok();
    let bytes = bytes.filter(|bytes| (1..=1 << 30).contains(bytes));
    let bytes = bytes.and_then(|bytes| usize::try_from(bytes).ok());
    bytes.ok_or("expected a size above zero and up to 1 GiB, such as 100MiB")
}
