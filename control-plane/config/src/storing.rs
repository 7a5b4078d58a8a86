//! The `[storing]` configuration section.

use std::{collections::BTreeSet, path::PathBuf};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use wcdn_daemon::config::Problems;
use wcdn_proto::{ByteSize, ObjectId, OriginName, Span};

use crate::{not_zero, takes_time};

/// Settings for publishing uploads to Walrus.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Storing {
    /// Maximum concurrent requests to publishers. The files of one quilt count as one.
    pub at_once: usize,
    /// Storage term in epochs, unless the upload or its vault sets one. An epoch is two weeks on mainnet and a day on
    /// testnet.
    pub epochs: u32,
    /// Base timeout of a publisher request. Five seconds are added per MiB.
    pub timeout: Span,
    /// Delay before the first retry. It doubles with each failure, up to half an hour.
    pub retry_after: Span,
    /// Time after which retries stop and the upload fails.
    pub give_up_after: Span,
    /// How long a small file waits for others to share a quilt with, in vaults that enable batching.
    /// The default is [`Self::AUTO_DELAY`].
    #[serde(serialize_with = "write_delay", deserialize_with = "read_delay")]
    pub quilt_delay: Span,
    /// Maximum total size of the files in a quilt. A larger file is stored as its own blob.
    pub quilt_bytes: ByteSize,
    /// Size of the largest blob that the publishers accept; 0 if unknown.
    pub max_blob: ByteSize,
    /// Daily spending limit across publishers, in FROST (10⁻⁹ WAL); 0 for no limit.
    pub max_frost_per_day: u64,
    /// Sui addresses of the publishers' wallets, whose balances fund renewals.
    pub wallets: Vec<ObjectId>,
    /// Those of `wallets` that only refill the others. See [`Self::main_wallets`] for the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub main_wallets: Option<Vec<ObjectId>>,
    /// The FROST that a main wallet moves in one refill.
    pub refill_frost: u64,
    /// The price rise, in percent, that the wallets must be able to pay for.
    pub price_margin_percent: u32,
    /// Whether every region fetches a new upload before its first request.
    pub preload: bool,
    /// Bytes of one owner's uploads that are preloaded per hour; 0 for no limit. The rest is fetched on demand.
    pub preload_per_hour: ByteSize,
    /// Credentials for publishers that require authentication.
    pub tokens: Vec<PublisherToken>,
}

/// Credentials for one publisher.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublisherToken {
    /// The publisher's name in the origin pool.
    pub publisher: OriginName,
    /// File that contains the JWT signing secret, as given to the publisher's `--jwt-decode-secret`, or the API key for
    /// Tusky.
    pub file: PathBuf,
    /// Token lifetime. It should match the publisher's `--jwt-expiring-sec`, if set.
    #[serde(default = "minute")]
    pub lifetime: Span,
}

fn write_delay<S: Serializer>(delay: &Span, serializer: S) -> Result<S::Ok, S::Error> {
    if *delay == Storing::AUTO_DELAY {
        "auto".serialize(serializer)
    } else {
        delay.serialize(serializer)
    }
}

fn read_delay<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected \"auto\" or a duration such as \"30s\"")]
    enum Written {
        Text(String),
        Number(Span),
    }
    match Written::deserialize(deserializer)? {
        Written::Text(text) if text == "auto" => Ok(Storing::AUTO_DELAY),
        Written::Text(text) => text.parse().map_err(D::Error::custom),
        Written::Number(delay) => Ok(delay),
    }
}

fn minute() -> Span {
    Span::secs(60)
}

/// Maximum number of epochs for which Walrus stores a blob.
const MAX_EPOCHS: u32 = 53;

/// Upper limit for `quilt_bytes`. Several copies of a quilt are in memory while it is published.
const MAX_QUILT: ByteSize = ByteSize::mib(100);

const MAX_PRICE_MARGIN_PERCENT: u32 = 10_000;

impl Default for Storing {
    fn default() -> Self {
        Self {
            at_once: 4,
            epochs: 26,
            timeout: Span::secs(60),
            retry_after: Span::secs(5),
            give_up_after: Span::secs(86_400),
            quilt_delay: Self::AUTO_DELAY,
            quilt_bytes: ByteSize::mib(16),
            max_blob: ByteSize::new(0),
            max_frost_per_day: 0,
            wallets: Vec::new(),
            main_wallets: None,
            refill_frost: 6_000_000_000,
            price_margin_percent: 20,
            preload: true,
            preload_per_hour: ByteSize::mib(1_024),
            tokens: Vec::new(),
        }
    }
}

impl Storing {
    /// The `quilt_delay` that is written as `"auto"`: a delay that grows while files keep arriving.
    pub const AUTO_DELAY: Span = Span::millis(u64::MAX);

    /// Returns the wallets that pay nothing themselves. By default, that is the first of several, as the publisher lists them.
    pub fn main_wallets(&self) -> &[ObjectId] {
        match (&self.main_wallets, self.wallets.as_slice()) {
            (Some(listed), _) => listed,
            (None, [first, others @ ..]) if others.iter().any(|it| it != first) => {
                std::slice::from_ref(first)
            }
            (None, _) => &[],
        }
    }

    pub(crate) fn check(&self, problems: &mut Problems) {
        for address in self.main_wallets().iter().filter(|it| !self.wallets.contains(it)) {
            let problem = format!("lists {address}, which must also be in storing.wallets");
            problems.push("storing.main_wallets", problem);
        }
        if self.refill_frost == 0 {
            problems.push("storing.refill_frost", "is 0; set it to the publisher's refill amount");
        }
        if self.price_margin_percent > MAX_PRICE_MARGIN_PERCENT {
            let margin = self.price_margin_percent;
            let problem = format!("is {margin}; the maximum is {MAX_PRICE_MARGIN_PERCENT}");
            problems.push("storing.price_margin_percent", problem);
        }
        if !(1..=MAX_EPOCHS).contains(&self.epochs) {
            let problem = format!("is {}; it must be between 1 and {MAX_EPOCHS}", self.epochs);
            problems.push("storing.epochs", problem);
        }
        if self.quilt_bytes > MAX_QUILT {
            let problem = format!("is {}; the maximum is {MAX_QUILT}", self.quilt_bytes);
            problems.push("storing.quilt_bytes", problem);
        }
        not_zero(problems, [("storing.at_once", self.at_once)]);
        takes_time(
            problems,
            [
                ("storing.timeout", self.timeout),
                ("storing.retry_after", self.retry_after),
                ("storing.give_up_after", self.give_up_after),
            ],
        );
        let mut names = BTreeSet::new();
        for token in &self.tokens {
            let name = &token.publisher;
            if !names.insert(name) {
                problems.push(
                    "storing.tokens",
                    format!("lists {name} twice; each publisher can have only one token"),
                );
            }
            if token.lifetime < Span::secs(1) {
                let problem =
                    format!("has a lifetime of {} for {name}; the minimum is 1s", token.lifetime);
                problems.push("storing.tokens", problem);
            }
        }
    }
}
