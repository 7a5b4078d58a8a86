//! A control plane and its edges, as their users run them: programs, a store on disk, datagrams.

use anyhow::ensure;
use tempfile::TempDir;
use wcdn_dev::topology::REGIONS;

use crate::{
    body::{self, Body},
    control_plane::ControlPlane,
    edge::{Edge, Setup},
    origin::{self, Origin},
    process::wait_until,
    viewer::Viewer,
};

/// A blob that all edges hold, and nobody purges.
const HOT: usize = 10_240;

/// A running system.
#[derive(Debug)]
pub(super) struct Fleet {
    pub(super) control_plane: ControlPlane,
    /// One in each region. The first is on processor 0.
    pub(super) edges: Vec<Edge>,
    pub(super) origin: Origin,
    hot: Body,
    home: TempDir,
}

impl Fleet {
    /// Starts it, and waits until every edge follows the log by datagrams and by its session.
    pub(super) fn start(has_state_dir: bool) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()?;
        let hot = body::of(HOT);
        let (id, bytes) = (hot.id.to_string(), hot.bytes.clone());
        let origin = Origin::start(move |_, asked, stream| {
            origin::send(stream, (asked == id).then_some(&bytes))
        })?;
        let control_plane = ControlPlane::start(home.path())?;
        let mut fleet = Self { control_plane, edges: Vec::new(), origin, hot, home };
        for (region, _) in REGIONS {
            let edge = fleet.edge(region, has_state_dir)?;
            fleet.edges.push(edge);
        }
        for edge in &fleet.edges {
            let knows_all = || edge.metric("wcdn_gossip_members_live", "").ok() == Some(4.0);
            wait_until("every edge has discovered all cluster members", knows_all)?;
        }
        fleet.warm()?;
        Ok(fleet)
    }

    fn edge(&self, region: &str, has_state_dir: bool) -> anyhow::Result<Edge> {
        let home = self.home.path();
        let state_dir = has_state_dir.then(|| format!("state_dir = {:?}", home.join(region)));
        let tables = format!(
            "[node]\nid = \"{region}-1\"\nregion = \"{region}\"\n{}\n{}",
            state_dir.unwrap_or_default(),
            self.control_plane.edge_tables(home)?,
        );
        let is_pinned = self.edges.is_empty();
        Edge::start(&Setup { origins: vec![self.origin.port], tables: &tables, is_pinned })
    }

    /// Has the hot blob in the first edge's memory.
    fn warm(&self) -> anyhow::Result<()> {
        let (port, path) = (self.edges[0].port, format!("/cdn/{}", self.hot.id));
        let mut viewer = Viewer::connect(port)?;
        viewer.get(&path)?;
        let again = viewer.get(&path)?;
        ensure!(again.header("x-cache") == "HIT", "the edge did not cache the test blob");
        Ok(())
    }

    /// The hot blob, on the first edge.
    pub(super) fn hot_url(&self) -> String {
        format!("http://127.0.0.1:{}/cdn/{}", self.edges[0].port, self.hot.id)
    }
}
