//! The fields with which SENTINEL describes primaries, replicas and other sentinels. Clients know their
//! names, and some their order.

use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Monotonic;
use seawall_ha::sentinel::{
    Address, Contact, Failover, Group, Member, Role, Sentinel, Server, ServerId, Stage, Upstream,
};

/// The description of an instance: names and values.
pub(super) struct Fields(Vec<(&'static str, String)>);

/// What all descriptions begin with.
struct Instance<'a> {
    name: String,
    address: &'a Address,
    run_id: &'a str,
    flags: Vec<&'static str>,
    contact: &'a Contact,
    /// The number of groups that use the connection.
    references: usize,
    failover: Option<&'static str>,
    /// Since when it has been considered down.
    down_since: Option<Monotonic>,
    /// Since when enough sentinels have considered it down.
    agreed_since: Option<Monotonic>,
    down_after: Duration,
}

impl Fields {
    /// The primary of a group, and the group's options.
    pub fn of_primary(sentinel: &Sentinel, group: &Group, now: Monotonic) -> Fields {
        let primary = group.primary();
        let options = group.options();
        let mut fields = Fields::of_server(sentinel, group, group.primary_id(), primary, now);
        fields.add("config-epoch", group.config_epoch());
        fields.add("num-slaves", group.listed().count());
        fields.add("num-other-sentinels", group.members().len());
        fields.add("quorum", options.quorum);
        fields.add_ms("failover-timeout", options.failover_timeout);
        fields.add("parallel-syncs", options.parallel_syncs);
        if !options.fence {
            fields.add("fence", "no");
        }
        if options.promote_stale {
            fields.add("promote-stale", "yes");
        }
        let scripts = [
            ("notification-script", &options.notification_script),
            ("client-reconfig-script", &options.reconfig_script),
        ];
        for (name, path) in scripts.into_iter().filter(|(_, path)| !path.is_empty()) {
            fields.add(name, path);
        }
        fields
    }

    /// A replica.
    pub fn of_replica(
        sentinel: &Sentinel,
        group: &Group,
        id: ServerId,
        server: &Server,
        now: Monotonic,
    ) -> Fields {
        let mut fields = Fields::of_server(sentinel, group, id, server, now);
        let info = server.info();
        let down_ms = match info.upstream {
            Upstream::Down(duration) => duration.as_millis() as i64,
            // Redis shows the -1 second that such a replica reports.
            Upstream::Never if server.said_at().is_some() => -1000,
            Upstream::Never | Upstream::Up => 0,
        };
        let (host, port) = info.follows.as_ref().map_or(("?", 0), |(host, port)| (host.as_str(), *port));
        fields.add("master-link-down-time", down_ms);
        fields.add("master-link-status", if info.upstream == Upstream::Up { "ok" } else { "err" });
        fields.add("master-host", host);
        fields.add("master-port", port);
        fields.add("slave-priority", info.priority);
        fields.add("slave-repl-offset", info.offset);
        fields.add("replica-announced", u8::from(info.is_announced));
        fields
    }

    /// Another sentinel. `None` if there is no such one.
    pub fn of_sentinel(
        sentinel: &Sentinel,
        group: &Group,
        id: &str,
        member: &Member,
        now: Monotonic,
    ) -> Option<Fields> {
        let peer = sentinel.peer(id)?;
        let answer = member.answer();
        let instance = Instance {
            name: id.to_owned(),
            address: peer.address(),
            run_id: id,
            flags: member.flags(peer),
            contact: peer.contact(),
            references: sentinel.groups().filter(|group| group.has_member(id)).count(),
            failover: None,
            down_since: member.down_since(),
            agreed_since: None,
            down_after: group.options().down_after,
        };
        let mut fields = instance.fields(sentinel, now);
        let leader = answer.and_then(|answer| answer.vote.leader.as_deref());
        fields.add_age("last-hello-message", Some(member.heard_at()), now);
        fields.add("voted-leader", leader.unwrap_or("?"));
        fields.add("voted-leader-epoch", answer.map_or(0, |answer| answer.vote.epoch));
        Some(fields)
    }

    fn of_server(
        sentinel: &Sentinel,
        group: &Group,
        id: ServerId,
        server: &Server,
        now: Monotonic,
    ) -> Fields {
        let is_primary = id == group.primary_id();
        let by_name = sentinel.settings().announce_hostnames;
        let instance = Instance {
            name: if is_primary { group.name().to_string() } else { server.address().with_port(by_name) },
            address: server.address(),
            run_id: &server.info().run_id,
            flags: group.flags(id, server),
            contact: server.contact(),
            references: 1,
            failover: group.failover().filter(|_| is_primary).map(state_name),
            down_since: server.down_since(),
            agreed_since: group.down_since().filter(|_| is_primary),
            down_after: group.options().down_after,
        };
        let mut fields = instance.fields(sentinel, now);
        fields.add_age("info-refresh", server.said_at(), now);
        fields.add("role-reported", if server.info().role == Role::Primary { "master" } else { "slave" });
        fields.add_age("role-reported-time", Some(server.role_since()), now);
        fields
    }

    /// Writes the fields as a map.
    pub fn write(&self, reply: &mut Reply<'_>) {
        reply.map(self.0.len());
        for (name, value) in &self.0 {
            reply.bulk(name.as_bytes());
            reply.bulk(value.as_bytes());
        }
    }

    fn add(&mut self, name: &'static str, value: impl ToString) {
        self.0.push((name, value.to_string()));
    }

    fn add_ms(&mut self, name: &'static str, duration: Duration) {
        self.add(name, duration.as_millis());
    }

    /// Adds the time since then, or 0.
    fn add_age(&mut self, name: &'static str, since: Option<Monotonic>, now: Monotonic) {
        self.add_ms(name, since.map_or(Duration::ZERO, |since| now - since));
    }
}

impl Instance<'_> {
    fn fields(&self, sentinel: &Sentinel, now: Monotonic) -> Fields {
        let contact = self.contact;
        let mut fields = Fields(Vec::new());
        fields.add("name", &self.name);
        fields.add("ip", self.address.shown(sentinel.settings().announce_hostnames));
        fields.add("port", self.address.port);
        fields.add("runid", self.run_id);
        fields.add("flags", self.flags.join(","));
        fields.add("link-pending-commands", contact.pending());
        fields.add("link-refcount", self.references);
        if let Some(state) = self.failover {
            fields.add("failover-state", state);
        }
        fields.add_age("last-ping-sent", contact.silent_since(), now);
        fields.add_age("last-ok-ping-reply", Some(contact.valid_at()), now);
        fields.add_age("last-ping-reply", Some(contact.answered_at()), now);
        for (name, since) in [("s-down-time", self.down_since), ("o-down-time", self.agreed_since)] {
            if since.is_some() {
                fields.add_age(name, since, now);
            }
        }
        fields.add_ms("down-after-milliseconds", self.down_after);
        fields
    }
}

/// Redis's name for the stage of a failover.
fn state_name(failover: &Failover) -> &'static str {
    match failover.stage {
        Stage::Election { .. } => "wait_start",
        Stage::Selection => "select_slave",
        Stage::CatchingUp { .. } | Stage::Promotion { is_told: false, .. } => "send_slaveof_noone",
        Stage::Handover { .. } | Stage::Promotion { is_told: true, .. } => "wait_promotion",
        Stage::Reconfiguring => "reconf_slaves",
    }
}
