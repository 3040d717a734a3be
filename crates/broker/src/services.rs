//! The background services of a broker: automatic balancing, the backup, links, delayed delivery, and the check of the controllers' disks.
//!
//! Each is a client of the cluster with the node's credentials. It runs on a [`ServiceThread`], needs no HTTP port, and is
//! idle until the node serves clients.

#[cfg(any(feature = "delivery", feature = "linking"))]
mod as_node;
#[cfg(feature = "backup")]
mod backup;
mod backup_settings;
mod balancer;
mod controller_disks;
#[cfg(feature = "delivery")]
mod delivery;
#[cfg(feature = "linking")]
mod linking;

use std::sync::Arc;

use crate::{
    admin::Shared,
    error::StartError,
    threads::{dispatch::Dispatch, service_thread::ServiceThread},
};

/// The threads of the services, which end when this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Services {
    /// The services that use the node's logs directly.
    with_logs: Vec<ServiceThread>,
    others: Vec<ServiceThread>,
}

impl Services {
    /// Starts the services of this build. A node that is only a controller has none.
    pub(crate) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> Result<Self, StartError> {
        let mut services = Self::default();
        if !shared.config.identity.roles.broker {
            return Ok(services);
        }
        let balancer = balancer::start(shared, &dispatch.failed);
        let balancer = balancer.map_err(StartError::system("start the balancer"))?;
        services.others.push(balancer);
        let disks = controller_disks::start(shared, dispatch);
        services
            .others
            .push(disks.map_err(StartError::system("start the check of the controllers"))?);
        let settings = backup_settings::start(shared, dispatch);
        let settings = settings.map_err(StartError::system("start the check of the backup"))?;
        services.others.push(settings);
        #[cfg(feature = "backup")]
        services.others.extend(backup::start(shared)?);
        #[cfg(feature = "linking")]
        {
            let links = linking::start(shared, dispatch);
            let links = links.map_err(StartError::system("start the thread of the links"))?;
            services.with_logs.push(links);
        }
        #[cfg(feature = "delivery")]
        {
            let delivery = delivery::start(shared, dispatch);
            let delivery =
                delivery.map_err(StartError::system("start the thread of delayed delivery"))?;
            services.with_logs.push(delivery);
        }
        Ok(services)
    }

    /// Stops the links and delayed delivery, which must end before the logs close.
    pub(crate) fn stop_log_users(&mut self) {
        self.with_logs.clear();
    }
}
