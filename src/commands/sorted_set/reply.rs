//! Writes elements into replies.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_data::types::sorted_set::Element;

/// Writes elements as an array. With scores, RESP3 has an array of two for each element, and RESP2 a flat
/// array.
pub(super) fn answer_elements<'e>(
    reply: &mut Reply<'_>,
    elements: impl ExactSizeIterator<Item = Element<'e>>,
    with_scores: bool,
) {
    let pairs = with_scores && reply.version() == Version::Resp3;
    let flat = with_scores && !pairs;
    reply.array(elements.len() * if flat { 2 } else { 1 });
    let mut digits = itoa::Buffer::new();
    for element in elements {
        if pairs {
            reply.array(2);
        }
        reply.bulk(element.member.text(&mut digits));
        if with_scores {
            reply.double(element.score);
        }
    }
}
