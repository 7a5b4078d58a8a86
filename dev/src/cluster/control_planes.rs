//! The control planes of a development cluster, and their shared database.

use std::net::Ipv4Addr;

use anyhow::Context;
use wcdn_postgres::{Postgres, ports::quiet};

use super::{Cluster, Home};
use crate::{
    control_plane::{ConnectionInfo, ControlPlane, ControlPlaneFiles, Sockets},
    gossip_socket::{GossipSocket, listen_tcp},
    topology::{CONTROL_ADMIN_PORT, CONTROL_PORT, Ports, S3_PORT, Topology},
};

/// Name of the shared database.
const DATABASE_NAME: &str = "wcdn";

/// The cluster's control planes, in index order.
#[derive(Debug, Default)]
pub(super) struct ControlPlanes {
    slots: Vec<ControlPlaneSlot>,
    /// The shared database, if there are several control planes.
    postgres: Option<Postgres>,
}

/// The ports of a control plane. 0 selects any free port.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ControlPlanePorts {
    pub(crate) grpc: u16,
    pub(crate) http: u16,
    pub(crate) admin: u16,
}

/// The state of one control plane, kept across restarts.
#[derive(Debug, Default)]
struct ControlPlaneSlot {
    /// The control plane, if it is running.
    control_plane: Option<ControlPlane>,
    /// The ports that it used, if it has ever run.
    ports: Option<ControlPlanePorts>,
}

impl ControlPlanePorts {
    /// Returns the documented ports of control plane `n`, counting from 0.
    pub(crate) fn default_ports_for_instance(n: usize) -> anyhow::Result<Self> {
        let n = u16::try_from(n)?;
        let http = CONTROL_PORT + 2 * n;
        Ok(Self { grpc: http + 1, http, admin: CONTROL_ADMIN_PORT + n })
    }
}

impl ControlPlanes {
    /// Starts PostgreSQL if the topology needs it.
    pub(super) async fn start_database(topology: &Topology, home: &Home) -> anyhow::Result<Self> {
        let has_store_url = topology.control.store.url.is_some();
        if !topology.control_plane || topology.control_planes < 2 || has_store_url {
            return Ok(Self::default());
        }
        let created = match &topology.data {
            Some(_) => Postgres::create(&home.path.join("postgres")).await,
            None => Postgres::temporary().await,
        };
        let mut postgres = created.context(
            "cannot set up PostgreSQL, which is required for more than one control plane",
        )?;
        postgres.start(&[]).await?;
        postgres.create_database(DATABASE_NAME).await?;
        Ok(Self { postgres: Some(postgres), ..Self::default() })
    }

    /// Drains and stops all control planes, then stops the database.
    pub(super) async fn stop(self) {
        for control_plane in self.slots.into_iter().filter_map(|slot| slot.control_plane) {
            control_plane.stop().await;
        }
        if let Some(mut postgres) = self.postgres {
            postgres.stop();
        }
    }
}

#[wcdn_boxed::boxed]
impl Cluster {
    /// Returns the indexes of the configured control planes.
    pub(crate) fn control_plane_numbers(&self) -> std::ops::Range<usize> {
        let count = if self.topology.control_plane { self.topology.control_planes } else { 0 };
        0..usize::from(count)
    }

    /// Starts the first control plane. After a restart it keeps its ports and data.
    ///
    /// # Errors
    /// Fails if a port is in use or the data directory is unusable.
    pub async fn start_control_plane(
        &mut self,
        bound_socket: Option<GossipSocket>,
    ) -> anyhow::Result<()> {
        self.start_control_plane_at(0, bound_socket).await
    }

    /// Starts control plane `n`, counting from 0.
    ///
    /// # Errors
    /// See [`Self::start_control_plane`].
    pub async fn start_control_plane_at(
        &mut self,
        n: usize,
        bound_socket: Option<GossipSocket>,
    ) -> anyhow::Result<()> {
        let ports = self.control_plane_ports(n)?;
        let (grpc, bound_socket) = match bound_socket {
            Some(bound_socket) => (listen_tcp(ports.grpc).await?, bound_socket),
            None => GossipSocket::bind_with_tcp(ports.grpc).await?,
        };
        let (http, admin) = (listen_tcp(ports.http).await?, listen_tcp(ports.admin).await?);
        let ports = ControlPlanePorts {
            grpc: grpc.local_addr()?.port(),
            http: http.local_addr()?.port(),
            admin: admin.local_addr()?.port(),
        };
        let GossipSocket { socket, advertise } = bound_socket;
        let (mut config, files) = self.control_plane_files(n)?;
        let key = files.prepare(&mut config)?;
        // A control plane that restarts without its database must find none.
        if let Some(template) = self.topology.store_template.take()
            && config.store.url.is_none()
            && !config.store.path.exists()
        {
            std::fs::copy(template, &config.store.path)?;
        }
        let control_plane = ControlPlane::start(
            Sockets { grpc, http, admin, gossip: socket, advertise },
            config,
            key,
        )
        .await?;
        self.control_planes
            .slots
            .resize_with(self.control_planes.slots.len().max(n + 1), Default::default);
        self.control_planes.slots[n] =
            ControlPlaneSlot { control_plane: Some(control_plane), ports: Some(ports) };
        Ok(())
    }

    fn control_plane_ports(&self, n: usize) -> anyhow::Result<ControlPlanePorts> {
        if let Some(ports) = self.control_planes.slots.get(n).and_then(|slot| slot.ports) {
            return Ok(ports);
        }
        if let Some((grpc, admin)) = self.topology.control_ports.filter(|_| n == 0) {
            return Ok(ControlPlanePorts { grpc, admin, http: quiet()? });
        }
        Ok(match self.topology.ports {
            Ports::Documented => ControlPlanePorts::default_ports_for_instance(n)?,
            Ports::Any => ControlPlanePorts { grpc: quiet()?, http: quiet()?, admin: quiet()? },
        })
    }

    /// Returns the configuration of control plane `n`, without its sockets, and its file locations.
    pub(crate) fn control_plane_files(
        &self,
        n: usize,
    ) -> anyhow::Result<(wcdn_control_plane::Config, ControlPlaneFiles)> {
        let mut config = self.control_config()?;
        config.gossip.node = format!("control-plane-{}", n + 1).parse()?;
        config
            .gossip
            .seeds
            .extend(self.control_planes().map(|control_plane| control_plane.gossip.to_string()));
        if let Some(postgres) = &self.control_planes.postgres {
            config.store.url = Some(postgres.url(DATABASE_NAME).parse()?);
        }
        let s3_port = match self.topology.ports {
            Ports::Documented => S3_PORT + u16::try_from(n)?,
            Ports::Any => 0,
        };
        config.listen.s3.get_or_insert((Ipv4Addr::LOCALHOST, s3_port).into());
        let shared_dir = self.home.path.join("control-plane");
        let home = match n {
            0 => shared_dir.clone(),
            n => self.home.path.join(format!("control-plane-{}", n + 1)),
        };
        let key = self.topology.api_key.clone();
        Ok((
            config,
            ControlPlaneFiles { home, shared_dir, cluster_key: self.home.cluster_key(), key },
        ))
    }

    /// Returns the configuration of the first control plane, without its listen addresses and file paths.
    ///
    /// # Errors
    /// Fails if the data directory is not writable.
    pub fn control_plane_config(&self) -> anyhow::Result<wcdn_control_plane::Config> {
        Ok(self.control_plane_files(0)?.0)
    }

    /// Changes the configuration with which control planes are started next.
    pub fn reconfigure_control_plane(
        &mut self,
        change: impl FnOnce(&mut wcdn_control_plane::Config),
    ) {
        change(&mut self.topology.control);
    }

    /// Stops the first control plane, if it is running.
    pub async fn stop_control_plane(&mut self) {
        self.stop_control_plane_at(0).await;
    }

    /// Stops control plane `n`, counting from 0, if it is running.
    pub async fn stop_control_plane_at(&mut self, n: usize) {
        let Some(slot) = self.control_planes.slots.get_mut(n) else { return };
        if let Some(control_plane) = slot.control_plane.take() {
            control_plane.stop().await;
        }
    }

    /// Returns the first running control plane.
    pub fn control_plane(&self) -> Option<&ControlPlane> {
        self.control_planes().next()
    }

    /// Returns all running control planes.
    pub fn control_planes(&self) -> impl Iterator<Item = &ControlPlane> {
        self.control_planes.slots.iter().filter_map(|slot| slot.control_plane.as_ref())
    }

    /// Returns the database that several control planes share.
    pub fn postgres(&self) -> Option<&Postgres> {
        self.control_planes.postgres.as_ref()
    }

    /// Returns the connection details of all running control planes, for edges.
    pub(crate) fn connection_infos(&self) -> Vec<ConnectionInfo> {
        self.control_planes().map(ControlPlane::connection_info).collect()
    }
}
