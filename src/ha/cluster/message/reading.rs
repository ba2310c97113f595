//! Reads messages from bytes that may be malformed.

use bytes::Buf;

use super::parts::*;
use crate::cluster::address::{Address, HOST_BYTES, is_host, is_name};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;

/// The limit on messages that carry no data of clients or modules. The longest possible gossip fits.
pub(in crate::cluster) const CONTROL_BYTES_MAX: usize = 8 << 20;
/// The place of the sender's ID in the header.
const SENDER_START: usize = 40;
pub(in crate::cluster) const SENDER_END: usize = SENDER_START + NodeId::BYTES;

/// The bytes are not those of the bus. The link must be closed, since the next message cannot be found.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NotBus;

/// The length of the message with which the bytes begin. `None` if more bytes are needed to tell.
pub fn length(bytes: &[u8]) -> Result<Option<usize>, NotBus> {
    let mut input = Input(bytes);
    if input.array().is_some_and(|signature| signature != SIGNATURE) {
        return Err(NotBus);
    }
    let (Some(length), Some(_), Some(kind)) = (input.u32(), input.u32(), input.u16()) else {
        return Ok(None);
    };
    let limit = if matches!(kind, 4 | 9 | 10) { usize::MAX } else { CONTROL_BYTES_MAX };
    (HEADER_BYTES..=limit).contains(&(length as usize)).then_some(Some(length as usize)).ok_or(NotBus)
}

/// The sender of the message with which the bytes begin, if they reach that far.
pub(in crate::cluster) fn sender(bytes: &[u8]) -> Option<NodeId> {
    NodeId::parse(bytes.get(SENDER_START..SENDER_END)?)
}

impl<'a> Message<'a> {
    /// Reads one whole message. `None` if it is malformed, or of an unknown version or type.
    pub fn parse(bytes: &'a [u8]) -> Option<Message<'a>> {
        let mut input = Input(bytes);
        let is_framed = input.array()? == SIGNATURE && input.u32()? as usize == bytes.len();
        if !is_framed || input.u16()? != VERSION {
            return None;
        }
        let (header, contents) = input.header()?;
        let body = input.body(contents)?;
        input.0.is_empty().then_some(Message { header, body })
    }
}

impl RawAddress {
    pub fn read(&self) -> Address {
        let RawAddress { host, port, other_port, bus_port } = *self;
        Address { host: text(&host, is_host), port, other_port, bus_port }
    }
}

/// What the header says about the body.
#[derive(Clone, Copy)]
struct Contents {
    kind: u16,
    entries: u16,
    extensions: u16,
}

/// The bytes that have not been read yet.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn header(&mut self) -> Option<(Header, Contents)> {
        let port = self.u16()?;
        let kind = self.u16()?;
        let entries = self.u16()?;
        let current_epoch = self.u64()?;
        let epoch = self.u64()?;
        let offset = self.u64()?;
        let sender = self.id()?;
        let slots = self.slots()?;
        let primary = self.optional_id()?;
        let host = self.host()?;
        let extensions = self.u16()?;
        self.take(UNUSED_BYTES)?;
        let status = status(*self.array()?);
        let other_port = self.u16()?;
        let bus_port = self.u16()?;
        let node_flags = self.u16()?;
        let &[state, flags, _, _] = self.array()?;
        let address = Address { host, port, other_port, bus_port };
        let claim = Claim { primary, epoch, slots };
        let is_down = state != 0;
        let header =
            Header { sender, address, current_epoch, claim, offset, node_flags, flags, is_down, status };
        let extensions = if flags & flag::EXTENSIONS == 0 { 0 } else { extensions };
        (primary != Some(sender)).then_some((header, Contents { kind, entries, extensions }))
    }

    fn body(&mut self, contents: Contents) -> Option<Body<'a>> {
        Some(match contents.kind {
            0 => Body::Ping(self.gossip(contents)?),
            1 => Body::Pong(self.gossip(contents)?),
            2 => Body::Meet(self.gossip(contents)?),
            3 => Body::Fail(self.id()?),
            4 | 10 => Body::Publish(self.published(contents.kind == 10)?),
            5 => Body::VoteRequest,
            6 => Body::Vote,
            7 => Body::Update { epoch: self.u64()?, owner: self.id()?, slots: self.slots()? },
            8 => Body::HandoverRequest,
            _ => return None,
        })
    }

    fn published(&mut self, is_sharded: bool) -> Option<Published<'a>> {
        let channel_bytes = self.u32()? as usize;
        let text_bytes = self.u32()? as usize;
        Some(Published { is_sharded, channel: self.take(channel_bytes)?, text: self.take(text_bytes)? })
    }

    /// A damaged gossip entry is left out. The rest of the message still shows that its sender is alive.
    fn gossip(&mut self, contents: Contents) -> Option<Gossip> {
        let mut gossip = Gossip::default();
        gossip.entries.reserve(usize::from(contents.entries).min(self.0.len() / ENTRY_BYTES));
        for _ in 0..contents.entries {
            gossip.entries.extend(Input(self.take(ENTRY_BYTES)?).gossip_entry());
        }
        (0..contents.extensions).try_for_each(|_| self.extension(&mut gossip))?;
        Some(gossip)
    }

    fn gossip_entry(&mut self) -> Option<GossipEntry> {
        let id = self.id()?;
        let ping_sent_seconds = self.u32()?;
        let pong_received_seconds = self.u32()?;
        let host = *self.array()?;
        let port = self.u16()?;
        let bus_port = self.u16()?;
        let flags = self.u16()?;
        let address = RawAddress { host, port, other_port: self.u16()?, bus_port };
        Some(GossipEntry { id, ping_sent_seconds, pong_received_seconds, address, flags })
    }

    /// Redis 8 sends its secret as type 4, and Valkey an IPv4 address, which is shorter. Later types are skipped.
    fn extension(&mut self, gossip: &mut Gossip) -> Option<()> {
        let length = self.u32()? as usize;
        let kind = self.u16()?;
        let _unused = self.u16()?;
        let mut data = Input(self.take(length.checked_sub(8).filter(|length| length % 8 == 0)?)?);
        match kind {
            0 => gossip.hostname = text(data.0, is_name),
            1 => gossip.nodename = text(data.0, is_name),
            2 => gossip.forgotten.extend(data.ban()),
            3 => gossip.shard = data.id(),
            HandoffNote::KIND => gossip.handoffs.extend(data.handoff_note()),
            4 => gossip.secret = data.array().copied(),
            _ => {}
        }
        Some(())
    }

    fn handoff_note(&mut self) -> Option<HandoffNote> {
        let (name, [asker, report]) = (self.id()?, self.array()?.map(usize::from));
        Some(HandoffNote {
            name,
            asker: *HandoffNote::STAGES.get(asker)?,
            report: *HandoffNote::REPORTS.get(report)?,
        })
    }

    fn ban(&mut self) -> Option<Ban> {
        Some(Ban { id: self.id()?, seconds: self.u64()? })
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn array<const N: usize>(&mut self) -> Option<&'a [u8; N]> {
        self.take(N)?.try_into().ok()
    }

    fn u16(&mut self) -> Option<u16> {
        self.0.try_get_u16().ok()
    }

    fn u32(&mut self) -> Option<u32> {
        self.0.try_get_u32().ok()
    }

    fn u64(&mut self) -> Option<u64> {
        self.0.try_get_u64().ok()
    }

    fn id(&mut self) -> Option<NodeId> {
        self.optional_id().flatten()
    }

    fn optional_id(&mut self) -> Option<Option<NodeId>> {
        let bytes = self.take(NodeId::BYTES)?;
        if bytes == [0; NodeId::BYTES] { Some(None) } else { NodeId::parse(bytes).map(Some) }
    }

    fn slots(&mut self) -> Option<SlotSet> {
        self.array().map(SlotSet::from_bytes)
    }

    fn host(&mut self) -> Option<String> {
        self.take(HOST_BYTES).map(|bytes| text(bytes, is_host))
    }
}

fn status([a, b, c, flags, stream @ ..]: [u8; 8]) -> Option<Status> {
    ([a, b, c] == STATUS_MARK).then(|| Status { flags, stream: u32::from_be_bytes(stream) })
}

/// The text before the first zero. One that could break nodes.conf or a reply counts as missing.
fn text(bytes: &[u8], is_valid: fn(&str) -> bool) -> String {
    let bytes = bytes.split(|byte| *byte == 0).next().unwrap_or_default();
    str::from_utf8(bytes).ok().filter(|text| is_valid(text)).unwrap_or_default().to_owned()
}
