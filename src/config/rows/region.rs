//! Parameters of active-active regions.

use crate::kinds::{I32_MAX, I64_MAX, Kind};
use crate::region_settings::{REGION_PEER, check_name, rewrite_peers};
use crate::row::{Row, field};

pub(super) const ROWS: &[Row] = &[
    Row::new("region", Kind::Checked(check_name), "").field(field!(region.name)).own(
        "The name of this server's active-active region. CONFIG SET can only make it empty, which drops the metadata.",
    ),
    Row::new("region-edit-max-bytes", Kind::memory(0, I64_MAX), "65536").field(field!(region.edit_max_bytes)).own(
        "A region refuses APPEND, SETRANGE, BITFIELD and edits of JSON on a larger value, since it is sent whole.",
    ),
    Row::new("region-id-counters", Kind::Text, "bull:*:id").field(field!(region.id_counters)).own(
        "Patterns of keys, with blanks between them. INCR skips numbers there, so that no two regions return the same.",
    ),
    Row::new("region-peer-timeout", Kind::int(0, I32_MAX), "10").field(field!(region.peer_timeout_seconds)).own(
        "The seconds without any peer after which a region that has started serves the data that it has. One that has lost writes waits without a limit, unless this is 0. The notification \
         `expired` waits as long for a silent peer.",
    ),
    Row::new("region-pubsub", Kind::Bool, "yes")
        .field(field!(region.sends_messages))
        .own("Whether messages that are published in this region also reach the subscribers of its peers."),
    Row::new(REGION_PEER, Kind::Rewritten(rewrite_peers), "").field(field!(region.peers)).own(
        "Another region: its name, and `HOST:PORT` of each server that can be its primary. Each peer has a line.",
    ),
];
