//! The edge's ratio to the best peer, for a cost that was measured in paired rounds.

use crate::{
    figures::{Figures, KeyResult, Rounds, Unit},
    target::Target,
};

/// One server's cost in each round.
pub(crate) struct Series {
    pub(crate) target: Target,
    /// The server's name, with any reason to distrust its result.
    pub(crate) label: String,
    pub(crate) micros: Rounds,
}

/// A row that divides the edge's cost by the best peer's.
pub(crate) struct Ratio {
    pub(crate) what: &'static str,
    pub(crate) limit: f64,
    pub(crate) key_result: Option<KeyResult>,
}

impl Ratio {
    /// Adds the ratio to the peer that is least favorable to the edge.
    pub(crate) fn add_to(&self, figures: &mut Figures, servers: &[Series]) {
        let Some(edge) = servers.iter().find(|series| series.target == Target::Edge) else {
            return;
        };
        let peers = servers.iter().filter(|series| series.target.is_peer());
        let ratios = peers.map(|peer| (edge.micros.relative_to(&peer.micros), peer));
        let Some((ratio, peer)) = ratios.max_by(|a, b| a.0.median().total_cmp(&b.0.median()))
        else {
            figures.context(format!("{}, no peer", self.what), edge.micros.median(), Unit::Micros);
            return;
        };
        figures.at_most(self.what, ratio.median(), self.limit, Unit::Times);
        figures.spread(&ratio);
        let sides =
            [edge, peer].map(|side| format!("{} {:.0} µs", side.label, side.micros.median()));
        figures.detail(sides.join(", "));
        if let Some(result) = self.key_result {
            figures.key_result(result);
        }
    }
}
