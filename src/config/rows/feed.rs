//! Parameters of the change feed.

use crate::feed::{POLICIES, check_rules};
use crate::kinds::{I64_MAX, Kind};
use crate::row::{Row, field};

pub(super) const ROWS: &[Row] = &[
    Row::new("change-feed", Kind::Words, "").revised(check_rules).field(field!(feed.rules)).own(
        "The keys and events that the change feed records, such as `~order:* -expire`. `off` deletes the feed. \
         Empty keeps the rules that the data have.",
    ),
    Row::new("change-feed-max-bytes", Kind::memory(16384, I64_MAX), "67108864")
        .field(field!(feed.max_bytes))
        .own("The memory for the entries and consumer groups of the change feed. It does not count towards `maxmemory`."),
    Row::new("change-feed-policy", Kind::Enum(POLICIES), "drop-oldest").field(field!(feed.policy)).own(
        "What a full change feed does while a consumer group has not acknowledged its oldest entries.",
    ),
];
