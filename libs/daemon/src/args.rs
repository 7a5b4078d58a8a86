//! The arguments that every program takes.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// Arguments to flatten into a program's own.
#[derive(Debug, Clone, Args)]
pub struct Common {
    /// Path of the TOML configuration file. Without it, the built-in defaults are used.
    #[arg(long, value_name = "FILE", env = "WCDN_CONFIG")]
    pub config: Option<PathBuf>,
    /// Validate the configuration, print any errors, and exit.
    #[arg(long)]
    pub check_config: bool,
    /// Log level, optionally per module, such as info,wcdn_node=debug.
    #[arg(long, value_name = "FILTER", env = "WCDN_LOG", default_value = "info")]
    pub log: String,
    /// Log output format.
    #[arg(long, value_name = "FORMAT", default_value = "auto")]
    pub log_format: LogFormat,
    /// Number of worker threads. Default: one per CPU core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub threads: Option<u16>,
    /// Traces.
    #[cfg(feature = "otlp")]
    #[command(flatten)]
    pub otlp: crate::traces::Otlp,
}

/// How log lines look.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
    /// Text on a terminal, JSON otherwise.
    Auto,
}

/// A program's arguments, with the common ones among them.
pub trait HasCommon: clap::Parser {
    /// The common ones.
    fn common(&self) -> &Common;
}
