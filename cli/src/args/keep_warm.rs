//! The keep-warm options of `wcdn vaults`, `wcdn sites` and `wcdn tenants`.

use clap::Args as ClapArgs;
use wcdn_proto::{ByteSize, Region};

pub(super) const STATUS_HELP: &str = "\
JSON output:
  {enabled, regions, isDefault, owner, allowanceBytes, usedBytes, \
  progress: [{region, warmShare, warmBytes, cold: [{reason, bytes, message}]}]}";

/// Words that read as a setting. As a region name, `off` would enable keep-warm.
const SETTING_WORDS: &[&str] = &[
    "true", "false", "default", "on", "off", "yes", "no", "all", "none", "null", "enable",
    "disable", "enabled", "disabled", "0", "1",
];

#[derive(Debug, ClapArgs)]
pub(crate) struct KeepWarmArgs {
    /// Keep the current files and their names on the edges' disks, so that reads do not wait for Walrus. Applies to all
    /// regions, or to those in a comma-separated list; `false` turns it off, and `default` removes the setting [default for
    /// a new vault: false; for a new site: the control plane's sites.keep_warm setting]
    #[arg(long, value_name = "REGIONS", num_args = 0..=1, require_equals = true, default_missing_value = "true", value_parser = parse_setting)]
    pub(crate) keep_warm: Option<WarmSetting>,
}

/// The value of `--keep-warm`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WarmSetting {
    Default,
    Off,
    Everywhere,
    Regions(Vec<Region>),
}

/// The value of `--warm-allowance`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WarmAllowance {
    Default,
    Bytes(u64),
}

impl WarmAllowance {
    pub(crate) fn bytes(self) -> Option<u64> {
        match self {
            Self::Default => None,
            Self::Bytes(bytes) => Some(bytes),
        }
    }
}

pub(super) fn parse_allowance(text: &str) -> Result<WarmAllowance, String> {
    if text == "default" {
        return Ok(WarmAllowance::Default);
    }
    let size = text.parse::<ByteSize>().map_err(|error| error.to_string())?;
    Ok(WarmAllowance::Bytes(size.bytes()))
}

fn parse_setting(text: &str) -> Result<WarmSetting, String> {
    match text {
        "true" => Ok(WarmSetting::Everywhere),
        "false" => Ok(WarmSetting::Off),
        "default" => Ok(WarmSetting::Default),
        list => {
            let regions: Result<Vec<_>, _> = list.split(',').map(parse_region).collect();
            regions.map(WarmSetting::Regions)
        }
    }
}

fn parse_region(name: &str) -> Result<Region, String> {
    if SETTING_WORDS.iter().any(|word| word.eq_ignore_ascii_case(name)) {
        return Err(format!(
            "{name:?} is not accepted as a region name; pass either a list of regions, \
             or one of `true`, `false` and `default`"
        ));
    }
    name.parse::<Region>().map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_a_keyword_or_a_list_of_regions() {
        assert_eq!(parse_setting("false"), Ok(WarmSetting::Off));
        assert_eq!(parse_setting("default"), Ok(WarmSetting::Default));
        let regions = vec!["eu".parse().unwrap(), "us".parse().unwrap()];
        assert_eq!(parse_setting("eu,us"), Ok(WarmSetting::Regions(regions)));
        // An unset shell variable must not select all regions.
        assert!(parse_setting("").is_err());
    }

    #[test]
    fn words_that_read_as_a_setting_are_not_regions() {
        for text in ["off", "no", "False", "all", "0", "eu-west,false"] {
            assert!(parse_setting(text).unwrap_err().contains("`false`"), "{text}");
        }
        assert!(matches!(parse_setting("no-oslo"), Ok(WarmSetting::Regions(_))));
    }
}
