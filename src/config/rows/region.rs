//! Parameters of active-active regions.

use crate::kinds::{I64_MAX, Kind};
use crate::region_settings::{REGION_PEER, check_name, rewrite_peers};
use crate::row::{Row, field};

pub(super) const ROWS: &[Row] = &[
    Row::new("region", Kind::Checked(check_name), "").field(field!(region.name)).own(
        "The name of this server's active-active region. CONFIG SET can only make it empty, which drops the metadata.",
    ),
    Row::new("region-edit-max-bytes", Kind::memory(0, I64_MAX), "65536").field(field!(region.edit_max_bytes)).own(
        "A region refuses APPEND, SETRANGE, and edits of bitmaps and JSON on a larger value, since it is sent whole.",
    ),
    Row::new(REGION_PEER, Kind::Rewritten(rewrite_peers), "").field(field!(region.peers)).own(
        "Another region: its name, and `HOST:PORT` of each server that can be its primary. Each peer has a line.",
    ),
];
