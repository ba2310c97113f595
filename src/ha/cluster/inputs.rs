//! Ticks and saves, and what comes before and after each input.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_config::Config;
use tracing::{info, warn};

use super::address::{BUS_PORT_OFFSET, is_host, is_name};
use super::effect::Effect;
use super::local::Local;
use super::member::Member;
use super::state::Cluster;

/// The time between two calls of [`Cluster::tick`].
pub const TICK: Duration = Duration::from_millis(100);
const TICKS_PER_SECOND: u64 = 10;

impl Cluster {
    /// Takes note of the time, the parameters and the state of the data. Call it before each input.
    pub fn observe(&mut self, config: &Config, local: Local, now: Now) {
        self.local = local;
        self.now = now;
        self.configure(config);
        if local.linked_at.is_some() {
            self.in_step_at = local.linked_at;
            self.has_foreign_data = false;
        }
        // All servers hide a replica with the offset 0 from clients.
        let offset = local.offset.filter(|_| !self.has_foreign_data && !local.is_loading).unwrap_or(0);
        let before = self.myself().offset;
        if offset != before {
            self.members.update(self.id, |myself| myself.offset = offset);
            self.due.announcement |= (before == 0 || offset == 0) && !self.myself().is_primary();
        }
    }

    fn configure(&mut self, config: &Config) {
        self.no_lease = config.cluster_no_lease;
        self.repl_ping_period = Duration::from_secs(config.repl_ping_replica_period_seconds.into());
        let ports = announced_ports(config);
        let address = &self.myself().address;
        if self.settings == config.cluster && (address.port, address.other_port) == ports {
            return;
        }
        self.has_seen_own_host &= self.settings.announce_ip == config.cluster.announce_ip;
        self.use_tls(config.cluster.tls);
        self.settings = config.cluster.clone();
        self.due.announcement = true;
        self.due.has_new_settings = true;
        self.due.save = true;
        let settings = &config.cluster;
        let host = self.announced_host().map(str::to_owned);
        // The bus stays where it is if CONFIG SET changes the client port.
        let bus_port = *self.listens_on.get_or_insert(Cluster::bus_port(config).unwrap_or(0));
        self.members.edit(self.id, |myself| {
            (myself.address.port, myself.address.other_port) = ports;
            myself.address.bus_port = first_set(settings.announce_bus_port, bus_port);
            myself.address.host = host.unwrap_or_else(|| myself.address.host.clone());
            myself.hostname = settings.announce_hostname.clone();
            myself.nodename =
                Some(settings.announce_nodename.clone()).filter(|name| is_name(name)).unwrap_or_default();
            myself.never_fails_over = settings.replica_no_failover;
        });
    }

    /// Sets `tls-cluster`, which decides by which of its ports a node is known. nodes.conf is read as if it were off.
    pub fn use_tls(&mut self, is_on: bool) {
        if std::mem::replace(&mut self.settings.tls, is_on) != is_on {
            for id in self.members().map(|member| member.id).collect::<Vec<_>>() {
                self.members.edit(id, |Member { address, .. }| {
                    if address.other_port != 0 {
                        std::mem::swap(&mut address.port, &mut address.other_port);
                    }
                });
            }
        }
    }

    /// The port on which the bus listens. `None` if the client port is too high to derive it.
    pub fn bus_port(config: &Config) -> Option<u16> {
        Some(config.cluster.port)
            .filter(|port| *port != 0)
            .or(config.port_for(config.cluster.tls).checked_add(BUS_PORT_OFFSET))
    }

    pub(super) fn announced_host(&self) -> Option<&str> {
        Some(self.settings.announce_ip.as_str()).filter(|host| !host.is_empty() && is_host(host))
    }

    /// Does what depends on time.
    pub fn tick(&mut self) {
        self.ticks += 1;
        self.due.is_tick = true;
        self.expire_members();
        self.keep_links();
        self.limit_unknown_links();
        self.ping_due();
        self.detect_failures();
        self.tick_handover();
        self.leave_chain();
        self.help_orphans();
        self.pass_on_new_nodes();
        if self.ticks.is_multiple_of(TICKS_PER_SECOND) {
            self.each_second();
        }
        if self.due.announcement || !self.is_large() && self.due.announced_flags != self.status().flags {
            self.announce();
        } else if self.is_large() {
            self.tell_status();
        }
    }

    fn each_second(&mut self) {
        self.assert_invariants();
        self.tell_news();
        self.introduce_newcomers();
        self.tell_overdue_failures();
        self.ping_one();
        self.expire_imports();
        self.resign_if_empty();
        if self.due.save {
            self.saves.note();
        }
    }

    /// Draws the conclusions from an input. Call it after each one.
    pub fn conclude(&mut self) {
        self.continue_restart();
        self.continue_handover();
        self.continue_expired_handover();
        self.continue_candidacy();
        self.send_vote();
        self.update_service();
        self.check_handoff_invariants();
        self.due.is_tick = false;
    }

    /// What has to be done outside, in this order.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        if self.saves.begin() || self.saves.retry(self.now.mono) {
            if !self.is_large() {
                self.assert_invariants();
            }
            self.saving_claim = self.claim();
            self.due.save = false;
            self.effects.push(Effect::Save(self.nodes_conf()));
        }
        std::mem::take(&mut self.effects)
    }

    /// Whether a command has left something to do.
    #[inline]
    pub fn has_effects(&self) -> bool {
        !self.effects.is_empty()
    }

    /// Whether requests may be served elsewhere than at the last call, or no longer have to wait.
    pub fn take_rerouting(&mut self) -> bool {
        std::mem::take(&mut self.due.rerouting)
    }

    /// The save of the last [`Effect::Save`] has ended.
    pub fn saved(&mut self, result: Result<(), String>) {
        match (&result, &self.saves.failure) {
            (Err(why), None) => {
                warn!(
                    "Could not save the cluster config file: {why}. Until it can, this node neither votes nor claims new slots"
                );
            }
            (Ok(()), Some(_)) => info!("The cluster config file can be saved again"),
            _ => {}
        }
        if result.is_ok() && self.saved_claim != self.saving_claim {
            self.publish_claim();
        }
        self.saves.end(result, self.now.mono);
    }

    fn publish_claim(&mut self) {
        let is_promoted = self.saved_claim.primary.is_some() && self.saving_claim.primary.is_none();
        let is_urgent = is_promoted || self.saved_claim.epoch != self.saving_claim.epoch;
        self.saved_claim = self.saving_claim.clone();
        if is_urgent {
            self.handoffs.claimed_at = self.now.mono;
        }
        if is_promoted {
            self.service.lease_from = self.now.mono;
            sometimes!("cluster: promotion is on disk");
        }
        // A replica has told its claim without waiting for the disk.
        if self.is_large() && self.saved_claim.primary.is_some() {
            return;
        }
        self.due.announcement = true;
        if is_urgent {
            self.announce();
        }
    }
}

/// This node's client port and its other port. Before there was `cluster-announce-tls-port`, `cluster-announce-port` stood
/// for the port with TLS.
fn announced_ports(config: &Config) -> (u16, u16) {
    let settings = &config.cluster;
    let plain = first_set(settings.announce_port, config.port);
    let tls = first_set(settings.announce_tls_port, config.tls.port);
    match settings.tls {
        true if config.port == 0 && settings.announce_tls_port == 0 => (first_set(plain, tls), 0),
        true => (first_set(tls, plain), plain),
        false => (plain, tls),
    }
}

fn first_set(port: u16, otherwise: u16) -> u16 {
    if port == 0 { otherwise } else { port }
}
