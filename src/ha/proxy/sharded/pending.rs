//! A request whose reply the client does not have yet, and its parts.

use super::route::{Route, Target};
use crate::proxy::relay::Loss;
use crate::proxy::slots::{Shard, SlotMap};

/// What one shard gets of a request.
#[derive(Debug)]
pub(super) struct Part {
    /// The shard that has got it, or is to get it.
    pub shard: Shard,
    pub reply: Option<Vec<u8>>,
}

#[derive(Debug)]
pub(super) struct Pending {
    pub request: Vec<u8>,
    pub route: Route,
    /// Empty until it is sent.
    pub parts: Vec<Part>,
    /// The number of parts without a reply.
    pub lacking: usize,
    /// It was sent as it came, to one shard.
    pub is_whole: bool,
}

impl Pending {
    pub fn new(request: &[u8], route: Route) -> Pending {
        Pending { request: request.to_vec(), route, parts: Vec::new(), lacking: 0, is_whole: true }
    }

    pub fn is_answered(&self) -> bool {
        !self.parts.is_empty() && self.lacking == 0
    }

    /// Chooses one shard for the whole request.
    pub fn assign_whole(&mut self, shard: Shard) {
        (self.parts, self.lacking, self.is_whole) = (vec![Part { shard, reply: None }], 1, true);
    }

    /// Chooses a shard for each part that has no reply. `home` stands in for an owner that is not known.
    pub fn assign_parts(&mut self, map: &SlotMap, home: Shard) {
        if let Target::Split(_, pieces) = &self.route.target {
            self.parts.resize_with(pieces.len(), || Part { shard: home, reply: None });
            self.parts
                .iter_mut()
                .zip(pieces)
                .for_each(|(part, it)| part.shard = map.owner(it.slot).unwrap_or(home));
        } else {
            self.parts.retain(|part| part.reply.is_some());
            let lacking =
                Vec::from_iter(map.shards().filter(|shard| self.parts.iter().all(|it| it.shard != *shard)));
            self.parts.extend(lacking.into_iter().map(|shard| Part { shard, reply: None }));
        }
        (self.lacking, self.is_whole) =
            (self.parts.iter().filter(|part| part.reply.is_none()).count(), false);
    }

    /// What the shard of a part gets.
    pub fn request_of(&self, part: usize) -> &[u8] {
        match &self.route.target {
            Target::Split(_, pieces) if !self.is_whole => &pieces[part].request,
            _ => &self.request,
        }
    }

    /// A shard has named the slot of a part that it does not serve. It knows the commands of modules, unlike a sidecar.
    pub fn learn_slot(&mut self, slot: u16) {
        match &mut self.route.target {
            Target::Slot(known) | Target::Blocking(known) | Target::Watch(known) => *known = slot,
            target @ Target::Home => *target = Target::Blocking(slot),
            _ => {}
        }
    }

    pub fn reply_bytes(&self) -> usize {
        self.parts.iter().flat_map(|part| &part.reply).map(Vec::len).sum()
    }

    /// Appends the reply for the client, when all parts have theirs.
    pub fn write_reply(&self, number: u64, out: &mut Vec<u8>) -> Result<(), Loss> {
        let mut replies = self.parts.iter().flat_map(|part| part.reply.as_deref());
        match &self.route.target {
            Target::Split(merge, pieces) if !self.is_whole => {
                merge.write(&Vec::from_iter(replies), pieces, number, out)
            }
            Target::All(merge) if !self.is_whole => merge.write(&Vec::from_iter(replies), &[], number, out),
            _ => {
                out.extend_from_slice(replies.next().unwrap_or_default());
                Ok(())
            }
        }
    }
}
