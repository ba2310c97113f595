//! What a sentinel learns of others: servers from INFO, sentinels and configurations from hello messages.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::contact::Contact;
use super::context::{Context, Peer};
use super::events::Level;
use super::group::{Group, Member, Subject};
use super::hello::Hello;
use super::info::{Info, Role, Upstream, says_synced};
use super::link::ServerId;
use super::server::Server;
use super::settings::Settings;

/// Hello messages add no further sentinels to a group that has this many.
pub const SENTINELS_MAX: usize = 256;
/// Hello messages add no further servers to a group that has this many.
const SERVERS_MAX: usize = 1024;

impl Group {
    /// A server has answered INFO.
    pub(super) fn on_info(&mut self, context: &mut Context, id: ServerId, text: Vec<u8>, now: Monotonic) {
        let mut info = Info::parse(&text);
        context.faults.misread(&mut info);
        if self.claim.as_ref().is_some_and(|claim| claim.id == id) {
            if let Some(hello) = self.on_claim_info(context, &info, now) {
                self.on_hello(context, &hello, now);
            }
            return;
        }
        let is_primary = id == self.primary;
        let latest = self.streams.first().cloned();
        let Some(server) = self.servers.get_mut(&id) else { return };
        let before = std::mem::replace(&mut server.info, info);
        let is_first = server.said_at.replace(now).is_none();
        server.text = text;
        let has_restarted = !before.run_id.is_empty() && before.run_id != server.info.run_id;
        let has_new_role = before.role != server.info.role;
        let is_leaving = is_primary && server.info.wants_failover && !before.wants_failover;
        if has_restarted {
            server.rebooting_since = Some(now);
            server.restarted_at = Some(now);
            sometimes!("sentinel: server has restarted");
        }
        // It may have been a replica meanwhile, and was promoted again. Then it has a new replication ID, but
        // also after a restart, and again at the end of its load. Its second one is the present primary's.
        let has_new_id = !before.streams[0].is_empty() && before.streams[0] != server.info.streams[0];
        let had_latest = latest.as_ref().is_some_and(|id| *id == server.info.streams[1]);
        let has_followed = has_new_id && (!has_restarted && !before.is_loading || had_latest);
        let is_back = server.info.role == Role::Primary && has_followed;
        sometimes!("sentinel: server was a replica unseen", is_back && !has_new_role);
        if has_new_role || has_restarted || is_first || is_back {
            server.role_since = now;
        }
        // Another sentinel may have reconfigured a former primary before this one has seen it return.
        let has_old_data = server.is_replaced && server.info.upstream == Upstream::Never;
        server.is_replaced &= server.info.role == Role::Primary && !has_followed;
        if before.follows != server.info.follows || is_first {
            server.follows_since = now;
        }
        // Replicas of Redis do not say whether they have had a link to their present primary.
        let has_new_primary = before.follows != server.info.follows && !is_first;
        if server.info.is_unsynced || has_new_primary && !says_synced(&server.text) {
            server.brought_stream = Some(server.info.streams[0].clone());
        }
        server.brought_stream.take_if(|_| server.info.upstream == Upstream::Up);
        let role = server.info.role;
        if self.forget_moved(context, id) {
            return;
        }
        if self.servers.get_mut(&id).is_some_and(|server| std::mem::take(&mut server.is_dropped)) {
            context.changed();
            self.tell(context, Level::Notice, "+slave", Subject::Server(id), "");
        }
        if is_leaving {
            self.wait_for_turn(context, now);
        }
        if has_restarted {
            self.tell(context, Level::Notice, "+reboot", Subject::Server(id), "");
        }
        if has_new_role {
            let is_expected = is_primary == (role == Role::Primary);
            let details =
                format!("new reported role is {}", if role == Role::Primary { "master" } else { "slave" });
            let event = if is_expected { "+role-change" } else { "-role-change" };
            self.tell(context, Level::Verbose, event, Subject::Server(id), &details);
        }
        match role {
            Role::Primary if is_primary => self.learn_from_primary(context, now),
            Role::Primary => {
                let stream = self.servers[&id].info.streams[0].clone();
                self.remember_past(&stream);
                self.note_promotion(context, id, now);
            }
            Role::Replica if has_old_data => self.remember_past(&self.servers[&id].info.streams[0].clone()),
            Role::Replica => {}
        }
        self.explain_return(context, id, now);
    }

    /// Adds replicas that the primary names, and remembers what data it has.
    fn learn_from_primary(&mut self, context: &mut Context, now: Monotonic) {
        let info = &self.primary().info;
        let replicas = info.replicas.clone();
        let streams = info.streams.clone();
        let run_id = info.run_id.clone();
        let keys = (!info.is_loading).then_some(info.keys);
        self.led_by = run_id;
        self.keys = keys.or(self.keys);
        self.remember_streams(&streams);
        for (host, port) in replicas {
            let address = Address::new(&host, port);
            if self.find(&address).is_none() {
                let id = self.add(context, address, now);
                context.changed();
                self.tell(context, Level::Notice, "+slave", Subject::Server(id), "");
            }
        }
    }

    /// A sentinel has sent a hello message for this group.
    pub(super) fn on_hello(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) {
        if self.is_own(context, &hello.address) {
            // A message from before this sentinel got a new id.
            return;
        }
        if let Some(member) = self.members.get_mut(&hello.id) {
            member.heard_at = now;
            member.config_epoch = hello.config_epoch;
            member.primary = Some(hello.primary.clone());
        }
        if !self.has_room_for(hello) || !self.trusts(context, hello, now) {
            return;
        }
        self.meet(context, hello, now);
        self.adopt_epoch(context, hello.epoch.max(hello.config_epoch));
        self.compare(context, hello, now);
    }

    fn has_room_for(&self, hello: &Hello) -> bool {
        (self.members.len() + 1 < SENTINELS_MAX || self.members.contains_key(&hello.id))
            && (self.servers.len() < SERVERS_MAX || self.find(&hello.primary).is_some())
    }

    /// Whether the sentinel with this id is listed with the address of this one.
    pub(super) fn has_own_address(&self, context: &Context, id: &str) -> bool {
        context.peers.get(id).is_some_and(|peer| self.is_own(context, &peer.address))
    }

    /// Whether this is the address of this sentinel.
    fn is_own(&self, context: &Context, address: &Address) -> bool {
        let Settings { announce_ip, announce_port, port, .. } = &context.settings;
        let is_own_ip = |server: &Server| address.ip.is_some() && server.contact.link.local_ip == address.ip;
        let is_own_host =
            *announce_ip == address.host || self.servers.values().map(Box::as_ref).any(is_own_ip);
        is_own_host && address.port == if *announce_port == 0 { *port } else { *announce_port }
    }

    /// Notes the sentinel itself, and its address.
    fn meet(&mut self, context: &mut Context, hello: &Hello, now: Monotonic) {
        match context.peers.get_mut(&hello.id) {
            None => context.add_peer(&hello.id, hello.address.clone(), now),
            Some(peer) if peer.address.is_same(&hello.address) => peer.has_lost_address = false,
            Some(_) => self.move_peer(context, hello),
        }
        let is_new = !self.members.contains_key(&hello.id);
        let member = self.members.entry(hello.id.clone()).or_insert_with(|| Member::new(now));
        member.heard_at = now;
        member.config_epoch = hello.config_epoch;
        member.primary = Some(hello.primary.clone());
        if is_new {
            context.changed();
            self.tell(context, Level::Notice, "+sentinel", Subject::Sentinel(&hello.id), "");
        }
    }

    /// A known sentinel has another address now.
    fn move_peer(&self, context: &mut Context, hello: &Hello) {
        let Some(peer) = context.peers.get_mut(&hello.id) else { return };
        peer.contact.link.close(&mut context.out);
        peer.address = hello.address.clone();
        peer.has_lost_address = false;
        sometimes!("sentinel: other sentinel has a new address");
        context.changed();
        self.tell(context, Level::Notice, "+sentinel-address-switch", Subject::Sentinel(&hello.id), "");
    }
}

impl Peer {
    /// Another sentinel to which there is no connection yet.
    pub(super) fn new(address: Address, now: Monotonic) -> Peer {
        Peer {
            address,
            contact: Contact::new(now),
            has_lost_address: false,
            answers_as: None,
            cannot_vote: false,
        }
    }

    fn is_at(&self, address: &Address) -> bool {
        !self.has_lost_address && self.address.is_same(address)
    }
}

impl Member {
    /// A sentinel that was just heard of.
    pub(super) fn new(now: Monotonic) -> Member {
        Member {
            met_at: now,
            heard_at: now,
            config_epoch: 0,
            primary: None,
            down_since: None,
            answer: None,
            asked_at: None,
            confirmed_at: None,
            source: None,
        }
    }
}

impl Context {
    /// Adds another sentinel. It replaces one that had the same address: that one has restarted with a new
    /// id.
    pub(super) fn add_peer(&mut self, id: &str, address: Address, now: Monotonic) {
        self.replaced
            .extend(self.peers.iter().find(|(_, peer)| peer.is_at(&address)).map(|(id, _)| id.clone()));
        self.peers.insert(id.to_owned(), Peer::new(address, now));
    }
}
