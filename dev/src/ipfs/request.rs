//! Parses the requested format from the query and the `Accept` header. The query takes precedence.

use std::ops::Range;

use http::{HeaderMap, StatusCode, header};
use serde::Deserialize;

use super::error::GatewayError;

/// Media types of raw blocks and CAR archives.
pub(super) const RAW_MEDIA_TYPE: &str = "application/vnd.ipld.raw";
pub(super) const CAR: &str = "application/vnd.ipld.car";

/// The supported query parameters. Others are ignored.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct GatewayQuery {
    format: Option<String>,
    dag_scope: Option<String>,
    entity_bytes: Option<String>,
    car_version: Option<String>,
    car_order: Option<String>,
    car_dups: Option<String>,
}

/// The response format.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum ResponseFormat {
    /// A single block.
    Raw,
    /// A CAR archive of blocks.
    Car(CarOptions),
}

/// Options that select the blocks of an archive.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct CarOptions {
    pub(super) scope: DagScope,
    pub(super) bytes: Option<EntityBytes>,
    /// Whether a block is repeated each time it is referenced.
    pub(super) has_duplicates: bool,
}

/// The `dag-scope` parameter: how much of the graph at the end of the path to send.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum DagScope {
    Block,
    /// A whole file, or a folder without the contents of its entries.
    Entity,
    All,
}

/// An inclusive byte range of a file. Negative offsets count from the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct EntityBytes {
    from: i64,
    /// Last byte, or `None` for the end of the file.
    to: Option<i64>,
}

impl GatewayQuery {
    /// Whether the query names the format.
    pub(super) fn has_format(&self) -> bool {
        self.format.is_some()
    }

    /// Returns the requested format.
    ///
    /// # Errors
    /// 400 if the parameters are invalid or name no format; 406 for a format that this gateway does not support.
    pub(super) fn requested_format(
        &self,
        headers: &HeaderMap,
    ) -> Result<ResponseFormat, GatewayError> {
        let values = headers.get_all(header::ACCEPT).into_iter();
        let accepted = values.filter_map(|value| value.to_str().ok());
        let accepted: Vec<&str> =
            accepted.flat_map(|value| value.split(',')).map(str::trim).collect();
        let kind = |media: &str| media.split(';').next().unwrap_or_default().trim().to_owned();
        let offered = |media: &&&str| [RAW_MEDIA_TYPE, CAR].contains(&kind(media).as_str());
        let media = accepted.iter().find(offered).copied().unwrap_or_default();
        match (self.format.as_deref(), kind(media).as_str()) {
            (Some("raw"), _) | (None, RAW_MEDIA_TYPE) => Ok(ResponseFormat::Raw),
            (Some("car"), _) | (None, CAR) => self.car_options(media).map(ResponseFormat::Car),
            (None, _) if accepted.iter().all(|media| kind(media) == "*/*") => {
                Err(bad_request("say what you want: ?format=raw or ?format=car"))
            }
            _ => Err(GatewayError(
                StatusCode::NOT_ACCEPTABLE,
                "only blocks and CARs are here".into(),
            )),
        }
    }

    fn car_options(&self, media: &str) -> Result<CarOptions, GatewayError> {
        let media_parameter = |name: &str| {
            let mut parameters = media.split(';').filter_map(|it| it.trim().split_once('='));
            parameters.find(|(it, _)| *it == name).map(|(_, value)| value.trim_matches('"'))
        };
        let version = self.car_version.as_deref().or_else(|| media_parameter("version"));
        if version.is_some_and(|version| version != "1") {
            return Err(bad_request("only version 1 of CARs is here"));
        }
        // Depth-first order also satisfies a request for any order.
        if !matches!(
            self.car_order.as_deref().or_else(|| media_parameter("order")),
            None | Some("dfs" | "unk")
        ) {
            return Err(bad_request("car-order is dfs or unk"));
        }
        let has_duplicates = match self.car_dups.as_deref().or_else(|| media_parameter("dups")) {
            None | Some("n") => false,
            Some("y") => true,
            Some(_) => return Err(bad_request("car-dups is y or n")),
        };
        let bytes = self.entity_bytes.as_deref().map(EntityBytes::parse_range).transpose()?;
        let scope = match self.dag_scope.as_deref() {
            Some("block") => DagScope::Block,
            Some("entity") => DagScope::Entity,
            None | Some("all") if bytes.is_some() => DagScope::Entity,
            None | Some("all") => DagScope::All,
            Some(_) => return Err(bad_request("dag-scope is block, entity or all")),
        };
        Ok(CarOptions { scope, bytes, has_duplicates })
    }
}

impl EntityBytes {
    fn parse_range(text: &str) -> Result<Self, GatewayError> {
        let read = || {
            let (from, to) = text.split_once(':')?;
            let to = if to == "*" { None } else { Some(to.parse().ok()?) };
            Some(Self { from: from.parse().ok()?, to })
        };
        read().ok_or_else(|| bad_request("entity-bytes is FROM:TO, where TO may be *"))
    }

    /// Resolves the range for a file of `size` bytes. Returns `None` if it is entirely outside the file.
    pub(super) fn resolve(self, size: u64) -> Option<Range<u64>> {
        let to_offset = |offset: i64| match u64::try_from(offset) {
            Ok(offset) => offset,
            Err(_) => size.saturating_sub(offset.unsigned_abs()),
        };
        let from = to_offset(self.from);
        let end = self.to.map_or(size, |to| to_offset(to).saturating_add(1)).min(size);
        (from < end || (from == 0 && size == 0)).then_some(from..end)
    }
}

fn bad_request(message: &str) -> GatewayError {
    GatewayError(StatusCode::BAD_REQUEST, message.to_owned())
}
