//! Where a query may answer from a part of an index: only at the primary to which a client has sent FT.CREATE, and only
//! until its backfill ends there. No other node can know that no client has seen that end.

use std::cell::RefCell;
use std::collections::BTreeSet;

use seawall_engine::{Call, Engine};
use seawall_search::inspect;

use super::schema::INDEXES;
use crate::environment::NodeId;

/// A server, a database and an index.
pub type Place = (NodeId, usize, &'static str);

thread_local!(static OF_CLIENTS: RefCell<BTreeSet<Place>> = RefCell::default());

/// Call it before each command. Another shard passes a client's FT.CREATE on as FT._SYNC.
pub fn before_command(name: &str, call: &Call<'_>, server: NodeId) {
    if !name.starts_with("ft.") {
        return;
    }
    for index in INDEXES {
        let (place, db) = ((server, call.db_index(), index), call.db_index());
        let is_missing = inspect::definition(call.engine, db, index.as_bytes()).is_none();
        let is_creation =
            call.request.iter().skip_while(|it| !is_of_creation(it)).nth(1) == Some(index.as_bytes());
        if is_missing && is_creation {
            OF_CLIENTS.with_borrow_mut(|all| {
                if call.is_applying() { all.remove(&place) } else { all.insert(place) }
            });
        } else if !inspect::is_backfilling(call.engine, db, index.as_bytes()) {
            OF_CLIENTS.with_borrow_mut(|all| all.remove(&place));
        }
    }
}

fn is_of_creation(word: &[u8]) -> bool {
    [&b"FT.CREATE"[..], b"FT._CREATEIFNX"].iter().any(|it| word.eq_ignore_ascii_case(it))
}

pub fn on_start(server: NodeId) {
    OF_CLIENTS.with_borrow_mut(|all| all.retain(|place| place.0 != server));
}

pub fn may_answer_in_part(place: Place, engine: &Engine) -> bool {
    !engine.replication.is_replica() && OF_CLIENTS.with_borrow(|all| all.contains(&place))
}
