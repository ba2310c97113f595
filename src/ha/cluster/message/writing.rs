//! Writes messages.

use super::parts::*;
use crate::cluster::address::{Address, HOST_BYTES};
use crate::cluster::id::NodeId;

impl Message<'_> {
    /// The message as it is sent.
    pub fn to_bytes(&self) -> Vec<u8> {
        let entries = self.body.gossip().map_or(0, |gossip| gossip.entries.len());
        let extensions = self.body.gossip().map(extensions).unwrap_or_default();
        let extension_bytes: usize =
            extensions.iter().map(|(_, data)| 8 + data.len().next_multiple_of(8)).sum();
        let mut out = Vec::with_capacity(HEADER_BYTES + entries * ENTRY_BYTES + extension_bytes);
        self.write_header(&mut out, extensions.len() as u16);
        write_body(&mut out, &self.body);
        extensions.iter().for_each(|(kind, data)| write_extension(&mut out, *kind, data));
        let length = out.len() as u32;
        out[4..8].copy_from_slice(&length.to_be_bytes());
        out
    }

    fn write_header(&self, out: &mut Vec<u8>, extensions: u16) {
        let Header { sender, address, current_epoch, claim, offset, node_flags, .. } = &self.header;
        let entries = self.body.gossip().map_or(0, |gossip| gossip.entries.len() as u16);
        write_padded(out, SIGNATURE, 8);
        write_shorts(out, &[VERSION, address.port, self.body.kind(), entries]);
        out.extend([*current_epoch, claim.epoch, *offset].map(u64::to_be_bytes).as_flattened());
        out.extend(sender.as_bytes());
        claim.slots.write(out);
        write_padded(out, claim.primary.as_ref().map_or(&[], NodeId::as_bytes), NodeId::BYTES);
        write_padded(out, address.host.as_bytes(), HOST_BYTES);
        write_padded(out, &extensions.to_be_bytes(), 2 + UNUSED_BYTES);
        write_status(out, self.header.status);
        write_shorts(out, &[address.other_port, address.bus_port, *node_flags]);
        out.extend([u8::from(self.header.is_down), self.header.flags, 0, 0]);
    }
}

impl RawAddress {
    pub fn of(&Address { ref host, port, other_port, bus_port }: &Address) -> RawAddress {
        let (mut padded, length) = ([0; HOST_BYTES], host.len().min(HOST_BYTES));
        padded[..length].copy_from_slice(&host.as_bytes()[..length]);
        RawAddress { host: padded, port, other_port, bus_port }
    }
}

fn write_status(out: &mut Vec<u8>, status: Option<Status>) {
    let Some(Status { flags, stream }) = status else { return out.extend([0; 8]) };
    out.extend(STATUS_MARK);
    out.push(flags);
    out.extend(stream.to_be_bytes());
}

fn write_body(out: &mut Vec<u8>, body: &Body<'_>) {
    match body {
        Body::Ping(gossip) | Body::Pong(gossip) | Body::Meet(gossip) => {
            gossip.entries.iter().for_each(|entry| write_gossip_entry(out, entry));
        }
        Body::Fail(id) => out.extend(id.as_bytes()),
        Body::Publish(Published { channel, text, .. }) => {
            out.extend([channel, text].map(|part| (part.len() as u32).to_be_bytes()).as_flattened());
            out.extend_from_slice(channel);
            out.extend_from_slice(text);
        }
        Body::Update { owner, epoch, slots } => {
            out.extend(epoch.to_be_bytes());
            out.extend(owner.as_bytes());
            slots.write(out);
        }
        Body::VoteRequest | Body::Vote | Body::HandoverRequest => {}
    }
}

fn write_gossip_entry(out: &mut Vec<u8>, entry: &GossipEntry) {
    out.extend(entry.id.as_bytes());
    out.extend(entry.ping_sent_seconds.to_be_bytes());
    out.extend(entry.pong_received_seconds.to_be_bytes());
    out.extend_from_slice(&entry.address.host);
    write_shorts(
        out,
        &[entry.address.port, entry.address.bus_port, entry.flags, entry.address.other_port, 0],
    );
}

/// The type and data of each extension.
fn extensions(gossip: &Gossip) -> Vec<(u16, Vec<u8>)> {
    let names =
        [(0, &gossip.hostname), (1, &gossip.nodename)].into_iter().filter(|(_, name)| !name.is_empty());
    let names = names.map(|(kind, name)| (kind, [name.as_bytes(), &[0]].concat()));
    let forgotten = gossip
        .forgotten
        .iter()
        .map(|Ban { id, seconds }| (2, [id.as_bytes(), &seconds.to_be_bytes()].concat()));
    let shard = gossip.shard.map(|shard| (3, shard.as_bytes().to_vec()));
    let note = |it: &HandoffNote| [it.name.as_bytes(), &[it.asker as u8, it.report as u8]].concat();
    let handoffs = gossip.handoffs.iter().map(|it| (HandoffNote::KIND, note(it)));
    names
        .chain(forgotten)
        .chain(handoffs)
        .chain(shard)
        .chain(gossip.secret.map(|secret| (4, secret.to_vec())))
        .collect()
}

fn write_extension(out: &mut Vec<u8>, kind: u16, data: &[u8]) {
    let length = data.len().next_multiple_of(8);
    out.extend((length as u32 + 8).to_be_bytes());
    write_shorts(out, &[kind, 0]);
    write_padded(out, data, length);
}

fn write_shorts(out: &mut Vec<u8>, numbers: &[u16]) {
    numbers.iter().for_each(|number| out.extend(number.to_be_bytes()));
}

fn write_padded(out: &mut Vec<u8>, bytes: &[u8], length: usize) {
    let end = out.len() + length;
    out.extend_from_slice(bytes);
    out.resize(end, 0);
}
