//! Stores sorted sets, and reports their changes.

use std::ops::Range;

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::DoubleText;
use seawall_data::keyspace::{Key, SortedSet, View};
use seawall_data::types::Payload;
use seawall_engine::regions::Role;
use seawall_engine::{Call, Class, Edited};

use crate::newer::propagate_blessing;

/// Reports that `edited.result` elements were removed, unless it is 0.
pub(super) fn removed(
    call: &mut Call<'_>,
    key: &Key<'_>,
    event: &'static str,
    edited: Option<Edited<usize>>,
) {
    let Some(edited) = edited.filter(|edited| edited.result > 0) else { return };
    call.changed(Class::SortedSet, event, key);
    call.count_elements(edited.result);
    if edited.removed {
        call.event(Class::Generic, "del", key);
    }
}

/// Stores a set at a key and replies with its length. An empty set removes the key.
pub(crate) fn store(call: &mut Call<'_>, key: &Key<'_>, set: SortedSet, event: &'static str) {
    let len = set.view().len();
    let existed = call.put(key, set);
    if len > 0 {
        call.changed(Class::SortedSet, event, key);
    } else if existed {
        call.changed(Class::Generic, "del", key);
    }
    call.reply.integer(len as i64);
}

/// Propagates a command that ends with these ranks, instead of a request whose range is not defined.
pub(super) fn propagate_ranks(call: &mut Call<'_>, begin: &[&[u8]], ranks: Range<usize>) {
    let (first, last) = if ranks.is_empty() { (1, 0) } else { (ranks.start, ranks.end - 1) };
    let (mut one, mut other) = (itoa::Buffer::new(), itoa::Buffer::new());
    call.propagate(&[begin, &[one.format(first).as_bytes(), other.format(last).as_bytes()]].concat());
}

/// The maximum number of elements in one propagated ZADD.
const ELEMENTS_MAX: usize = 1000;

/// Propagates that a key gets these members and scores, instead of the request that has computed them.
pub(crate) fn propagate_elements(call: &mut Call<'_>, key: &Key<'_>, elements: &[(Vec<u8>, f64)]) {
    if !call.has_followers() {
        return;
    }
    call.propagate(&[b"DEL", key.bytes]);
    for elements in elements.chunks(ELEMENTS_MAX) {
        let scores: Vec<DoubleText> = elements.iter().map(|(_, score)| DoubleText::of(*score)).collect();
        let mut words: Vec<&[u8]> = vec![b"ZADD", key.bytes];
        words.extend(scores.iter().zip(elements).flat_map(|(score, (member, _))| [&score[..], &member[..]]));
        call.propagate(&words);
    }
    propagate_blessing(call, key);
}

/// The members at the ranks that a command removes. They are only copied for a region.
pub(super) struct RemovedMembers(Option<OwnedRequest>);

impl RemovedMembers {
    #[inline]
    pub fn new(call: &Call<'_>) -> RemovedMembers {
        RemovedMembers(call.is_in_region().then(OwnedRequest::default))
    }

    #[inline]
    pub fn remove(&mut self, set: &mut SortedSet, ranks: Range<usize>) {
        if let Some(members) = self.0.as_mut().filter(|_| ranks.len() < set.view().len()) {
            set.view()
                .elements(ranks.clone(), false)
                .for_each(|it| members.push(it.member.text(&mut itoa::Buffer::new())));
        }
        set.remove_ranks(ranks);
    }

    /// If all were removed, nothing is told, so the key counts as deleted.
    #[inline]
    pub fn record(self, call: &mut Call<'_>, key: &Key<'_>) {
        self.0.iter().for_each(|members| call.record_elements(key, members.words()));
    }
}

/// Tells a region of the members at these arguments, apart from those that an option has refused.
pub(crate) fn record_written(
    call: &mut Call<'_>,
    key: &Key<'_>,
    members: impl Iterator<Item = usize>,
    refused: &[usize],
    role: Role,
) {
    let request = call.request;
    call.record_elements_as(
        role,
        key,
        members.filter(|at| refused.binary_search(at).is_err()).map(|at| request.arg(at)),
    );
}
