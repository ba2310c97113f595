//! Writes the state as directives of sentinel.conf, in the order in which Redis adds them.

use std::time::Duration;

use seawall_config::SentinelLine;

use crate::sentinel::Sentinel;
use crate::sentinel::address::Address;
use crate::sentinel::context::Context;
use crate::sentinel::group::{Group, Options};
use crate::sentinel::periods::Periods;

impl Sentinel {
    pub(super) fn lines(&self) -> Vec<SentinelLine> {
        let context = &self.context;
        let settings = &self.context.settings;
        let mut lines = Lines::default();
        lines.always(&["myid"], context.id.as_bytes());
        lines.flag(&["deny-scripts-reconfig"], settings.deny_scripts_reconfig, true);
        lines.flag(&["resolve-hostnames"], settings.resolve_hostnames, false);
        lines.flag(&["announce-hostnames"], settings.announce_hostnames, false);
        for group in self.groups.values() {
            group.write(context, &mut lines);
        }
        lines.number(&["current-epoch"], context.epoch(), None);
        lines.text(&["announce-ip"], settings.announce_ip.as_bytes());
        lines.number(&["announce-port"], settings.announce_port.into(), Some(0));
        lines.text(&["sentinel-user"], settings.sentinel_user.as_bytes());
        lines.text(&["sentinel-pass"], &settings.sentinel_pass);
        lines.0
    }
}

impl Group {
    fn write(&self, context: &Context, lines: &mut Lines) {
        let name = &*self.name;
        // A host name outlives the address that it has today. Redis keeps it only with `announce-hostnames`.
        let by_name = context.settings.resolve_hostnames;
        let place = |address: &Address| [address.shown(by_name), address.port.to_string()];
        let [host, port] = place(&self.primary().address);
        lines.always(&["monitor", name, &host, &port], self.options.quorum.to_string().as_bytes());
        self.options.write(name, lines);
        lines.number(&["config-epoch", name], self.config_epoch, None);
        lines.number(&["leader-epoch", name], self.vote.epoch, None);
        for (_, server) in self.listed() {
            let [host, port] = place(&server.address);
            lines.always(&["known-replica", name, &host], port.as_bytes());
        }
        for (id, peer) in self.members.keys().filter_map(|id| Some((id, context.peers.get(id)?))) {
            let [host, port] = place(&peer.address);
            lines.always(&["known-sentinel", name, &host, &port], id.as_bytes());
        }
        for (command, other) in &self.options.renames {
            lines.always(&["rename-command", name, command], other);
        }
    }
}

impl Options {
    fn write(&self, group: &str, lines: &mut Lines) {
        let defaults = Options::new(&Periods::default(), self.quorum);
        let mut time = |name, time: Duration, default: Duration| {
            lines.number(&[name, group], time.as_millis() as u64, Some(default.as_millis() as u64));
        };
        time("down-after-milliseconds", self.down_after, defaults.down_after);
        time("failover-timeout", self.failover_timeout, defaults.failover_timeout);
        time("master-reboot-down-after-period", self.reboot_down_after, defaults.reboot_down_after);
        let default = defaults.parallel_syncs;
        lines.number(&["parallel-syncs", group], self.parallel_syncs.into(), Some(default.into()));
        lines.text(&["notification-script", group], self.notification_script.as_bytes());
        lines.text(&["client-reconfig-script", group], self.reconfig_script.as_bytes());
        lines.text(&["auth-pass", group], &self.auth_pass);
        lines.text(&["auth-user", group], self.auth_user.as_bytes());
        lines.flag(&["fence", group], self.fence, defaults.fence);
        lines.flag(&["promote-stale", group], self.promote_stale, defaults.promote_stale);
    }
}

/// The lines written so far.
#[derive(Default)]
struct Lines(Vec<SentinelLine>);

impl Lines {
    fn add(&mut self, start: &[&str], last: &[u8], is_default: bool) {
        let words = start.iter().map(|word| word.as_bytes().to_vec()).chain([last.to_vec()]).collect();
        self.0.push(SentinelLine { words, is_default });
    }

    fn always(&mut self, start: &[&str], last: &[u8]) {
        self.add(start, last, false);
    }

    fn number(&mut self, start: &[&str], value: u64, default: Option<u64>) {
        self.add(start, value.to_string().as_bytes(), Some(value) == default);
    }

    fn flag(&mut self, start: &[&str], value: bool, default: bool) {
        self.add(start, if value { b"yes" } else { b"no" }, value == default);
    }

    /// An empty text means that nothing is set.
    fn text(&mut self, start: &[&str], value: &[u8]) {
        self.add(start, value, value.is_empty());
    }
}
