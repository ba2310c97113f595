//! The metrics of the peers of an active-active region.

use seawall_regions::links::PeerFigures;

use super::text::Page;
use crate::observability::figures::{Value, View};
use crate::roles::regions::figures::Figures;

type Reading = (&'static str, &'static str, fn(&PeerFigures) -> Value<'static>);

const OF_PEER: [Reading; 7] = [
    ("member", "0 if it was removed from the deployment.", |it| (it.state != "removed").into()),
    ("listed", "0 for a member that region-peer does not list.", |it| (it.state != "unlinked").into()),
    ("up", "1 while its writes are streamed or merged.", |it| {
        matches!(it.state, "streaming" | "merging").into()
    }),
    ("refused", "1 while its link is refused.", |it| (it.state == "refused").into()),
    ("lag_seconds", "The time since this region last had all its writes.", |it| seconds(it.lag_ms as f64)),
    ("unconfirmed_seconds", "The age of the oldest write that it lacks.", |it| {
        seconds(it.unconfirmed_ms as f64)
    }),
    ("clock_offset_seconds", "How far its clock is ahead.", |it| seconds(it.clock_offset_ms as f64)),
];

fn seconds(milliseconds: f64) -> Value<'static> {
    Value::Decimal(milliseconds / 1000.0, 3)
}

pub(super) fn write_peers(page: &mut Page, view: &View<'_>) {
    let peers = Figures::of(view.engine).peers(view.now);
    for (name, help, read) in OF_PEER {
        page.metric(["seawall_region_peer_", name], "gauge", &[help]);
        peers.iter().for_each(|peer| page.sample(&[("peer", &peer.name)], read(peer)));
    }
}
