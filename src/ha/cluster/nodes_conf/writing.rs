//! Describes nodes as text.

use super::FLAG_NAMES;
use crate::cluster::address::Address;
use crate::cluster::member::Member;
use crate::cluster::message::node_flag;
use crate::cluster::slots::{OpenSlot, SlotSet};
use crate::cluster::state::Cluster;

const USUAL_LINE_BYTES: usize = 224;

impl Cluster {
    /// The content of nodes.conf. The lines of other nodes are kept until those change.
    pub fn nodes_conf(&self) -> String {
        let mut text = String::with_capacity(self.members.len() * USUAL_LINE_BYTES);
        for (member, kept) in self.members.lines() {
            if std::ptr::eq(member, self.myself()) {
                text += &self.stored_line(member);
            } else {
                let line = kept.get_or_init(|| self.stored_line(member).into());
                debug_assert!(
                    self.is_large() || **line == self.stored_line(member),
                    "a kept line is up to date"
                );
                text += line;
            }
        }
        text += &self.handoffs.variables();
        text += &slot_variables("exportedSlots", &self.handoffs.exported);
        let disclaiming = self.members().filter(|it| !it.disclaimed.is_empty());
        text.extend(disclaiming.map(|it| slot_variables("disclaimedSlots", &it.disclaimed)));
        text + &format!("vars currentEpoch {} lastVoteEpoch {}\n", self.current_epoch, self.vote_epoch)
    }

    /// A node's line in CLUSTER NODES.
    pub fn describe(&self, member: &Member, uses_tls: bool) -> String {
        let Member { contact, .. } = member;
        let times =
            [contact.awaited_since, contact.answered_at].map(|at| at.map_or(0, |at| self.unix_ms(at)));
        let (port, names) = (self.port_for(member, uses_tls), labelled(",", &member.hostname));
        self.line(member, port, &names, times, self.link_to(member.id).is_some())
    }

    /// It has no times and no link, as after a start. It is empty during a handshake.
    fn stored_line(&self, member: &Member) -> String {
        let line =
            || self.line(member, member.address.port, &self.stored_names(member), [0, 0], false) + "\n";
        if member.has_joined() { line() } else { String::new() }
    }

    /// Other servers refuse a file in which a replica has another shard ID than its primary.
    fn stored_names(&self, member: &Member) -> String {
        let nodename = labelled(",nodename=", &member.nodename);
        let shard = self.head_of(self.head_of(member)).shard;
        let other = if self.settings.tls { "tcp" } else { "tls" };
        format!(",{},{other}-port={}{nodename},shard-id={shard}", member.hostname, member.address.other_port)
    }

    fn line(
        &self,
        member: &Member,
        port: u16,
        names: &str,
        [ping, pong]: [i64; 2],
        is_linked: bool,
    ) -> String {
        let id = &member.id;
        let address = Address { port, ..member.address.clone() };
        // Redis 8 does not start as a replica without the ID of a primary.
        let primary = member.primary().filter(|primary| self.members.contains(*primary) || *id == self.id);
        let primary = primary.map_or("-".into(), |id| id.to_string());
        let link = if *id == self.id || is_linked { "connected" } else { "disconnected" };
        let flags = self.flag_names(member);
        let epoch = self.head_of(member).config_epoch;
        let slots = self.slot_words(member);
        format!("{id} {address}{names} {flags} {primary} {ping} {pong} {epoch} {link}{slots}")
    }

    fn flag_names(&self, member: &Member) -> String {
        let flags = member.flags() | if member.id == self.id { node_flag::MYSELF } else { 0 };
        let names = FLAG_NAMES.iter().filter(|(flag, _)| flags & flag != 0);
        names.map(|(_, name)| *name).collect::<Vec<_>>().join(",")
    }

    /// A replica does not show the open slots of its primary: tools would try to close them there.
    fn slot_words(&self, member: &Member) -> String {
        let owned = member.slots.ranges().map(|range| match range.into_inner() {
            (first, last) if first == last => format!(" {first}"),
            (first, last) => format!(" {first}-{last}"),
        });
        let open = (member.id == self.id && member.is_primary()).then_some(&self.open);
        let open = open.into_iter().flatten().map(|(slot, open)| match open {
            OpenSlot::Migrating(id) => format!(" [{slot}->-{id}]"),
            OpenSlot::Importing(id) => format!(" [{slot}-<-{id}]"),
        });
        owned.chain(open).collect()
    }
}

fn slot_variables(name: &str, slots: &SlotSet) -> String {
    slots.ranges().map(|it| format!("vars {name} {}-{}\n", it.start(), it.end())).collect()
}

fn labelled(label: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{label}{text}") }
}
