//! What no client can bring about: damaged notes, and changes of the feed between two slices of a snapshot.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_data::types::stream::StreamId;

use super::record::{Note, kind};
use super::state::Feed;

const ENTRIES: u64 = 10_000;

fn id(ms: u64) -> StreamId {
    StreamId { ms, seq: 0 }
}

/// A note with each kind of record.
fn note_with(entries: u64) -> Note {
    let mut note = Note::default();
    note.begin(kind::RULES).text(b"~*");
    (1..=entries).for_each(|ms| note.entry(id(ms), &[b"event", b"set", b"db", b"0", b"key", b"order"]));
    note.begin(kind::DROP).id(id(1)).begin(kind::FIGURES).id(id(entries + 1)).number(entries);
    note.begin(kind::MOVED).text(b"0-99").id(id(2)).id(id(3));
    note.begin(kind::GROUP).text(b"group").id(id(3)).optional(Some(3));
    note.begin(kind::CONSUMER).text(b"group").text(b"one").number(7).optional(None);
    note.begin(kind::PENDING).text(b"group").text(b"one").number(1).id(id(2)).number(7).number(1);
    note.begin(kind::NACKED).text(b"group").id(id(3)).number(2);
    note
}

fn feed_of(notes: impl IntoIterator<Item = Vec<u8>>) -> Feed {
    let mut feed = Feed::default();
    notes.into_iter().for_each(|note| feed.load(&note).unwrap());
    feed
}

fn snapshot(feed: &mut Feed) -> Vec<Vec<u8>> {
    feed.begin_save();
    std::iter::from_fn(|| feed.next_saved_note()).collect()
}

#[test]
fn snapshot_shows_its_beginning_although_the_feed_changes() {
    let changes: [fn(&mut Note); 3] = [
        |note| note.entry(id(2 * ENTRIES), &[b"event", b"late"]),
        |note| _ = note.begin(kind::DROP).id(id(ENTRIES - 5)),
        |note| _ = note.begin(kind::DELETE).begin(kind::RULES).text(b"~other"),
    ];
    for (change, notes_before) in
        changes.into_iter().flat_map(|change| (0..4).map(move |count| (change, count)))
    {
        let mut feed = feed_of([note_with(ENTRIES).into_bytes()]);
        let expected = snapshot(&mut feed);
        assert!(expected.len() > 4, "the entries take several notes");
        feed.begin_save();
        let mut saved = Vec::from_iter((0..notes_before).filter_map(|_| feed.next_saved_note()));
        let mut note = Note::default();
        change(&mut note);
        feed.load(note.bytes()).unwrap();
        saved.extend(std::iter::from_fn(|| feed.next_saved_note()));
        // A group that is about to change comes before the rest of the entries.
        assert!(snapshot(&mut feed_of(saved)) == expected, "after {notes_before} notes");
    }
}

#[test]
fn pending_entries_are_saved_in_slices_as_they_were() {
    let mut note = note_with(ENTRIES);
    note.begin(kind::PENDING).text(b"group").text(b"one").number(ENTRIES - 3);
    (4..=ENTRIES).for_each(|ms| _ = note.id(id(ms)).number(7).number(1));
    let expected = snapshot(&mut feed_of([note.bytes().to_vec()]));
    for notes_before in 0..expected.len() {
        let mut feed = feed_of([note.bytes().to_vec()]);
        feed.begin_save();
        let mut saved = Vec::from_iter((0..notes_before).filter_map(|_| feed.next_saved_note()));
        feed.load(Note::default().begin(kind::DROP).id(id(3000)).bytes()).unwrap();
        feed.before_group_changes(b"group");
        feed.stored.as_mut().unwrap().stream.edit_group(b"group").unwrap().acknowledge(id(ENTRIES));
        saved.extend(std::iter::from_fn(|| feed.next_saved_note()));
        assert!(snapshot(&mut feed_of(saved)) == expected, "after {notes_before} notes");
    }
}

#[test]
fn damaged_note_is_refused_or_gives_a_feed_that_can_be_saved_and_loaded() {
    let (whole, mut random, mut refused) = (note_with(4).into_bytes(), ChaCha8Rng::seed_from_u64(1), 0);
    for _ in 0..20_000 {
        let mut note = whole.clone();
        for _ in 0..1 + random.next_u32() % 3 {
            let at = random.next_u32() as usize % note.len();
            match random.next_u32() % 3 {
                0 => note[at] = random.next_u32() as u8,
                1 => drop(note.splice(at..at, [0xff; 9])),
                _ => note.truncate(at + 1),
            }
        }
        let mut feed = Feed::default();
        match feed.load(&note) {
            Ok(()) => assert_eq!(feed_of(snapshot(&mut feed)).checksum(), feed.checksum(), "{note:?}"),
            Err(_) => refused += 1,
        }
    }
    assert!((1..20_000).contains(&refused), "both outcomes occur");
}
