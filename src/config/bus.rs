//! `cluster-bus-port-protected-mode`: the bus needs TLS.

use super::cluster::BUS_PROTECTION;
use super::error::SetError;
use super::store::Config;

impl Config {
    /// Refuses a bus that any host could use, if `cluster-bus-port-protected-mode` forbids that.
    pub(super) fn check_bus(&self) -> Result<(), &'static str> {
        let is_open = self.has_bus() && !self.cluster.tls;
        if is_open && self.cluster.bus_port_protected_mode {
            return Err(
                "cluster-bus-port-protected-mode is enabled but tls-cluster is disabled. Set 'tls-cluster yes', \
                or 'cluster-bus-port-protected-mode no' if only trusted hosts reach the bus",
            );
        }
        Ok(())
    }

    /// [`Config::check_bus`] for CONFIG SET, whose error names the parameter that has changed.
    pub(super) fn check_bus_change(&self, before: &Config) -> Result<(), SetError> {
        self.check_bus().map_err(|_| match before.cluster.tls {
            true => SetError::refused(
                "tls-cluster",
                "can't disable tls-cluster while cluster-bus-port-protected-mode is enabled",
            ),
            false => SetError::refused(
                BUS_PROTECTION,
                "can't enable cluster-bus-port-protected-mode while tls-cluster is disabled",
            ),
        })
    }
}
