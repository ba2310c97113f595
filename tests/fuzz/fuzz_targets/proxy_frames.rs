//! Any bytes on a link, in a note or in a report are refused or understood. None of them ends a primary or a proxy.
#![no_main]

use std::rc::Rc;

use libfuzzer_sys::fuzz_target;
use seawall::protocol::request::{Batch, Limits, Parser};
use seawall::proxy::{Frame, LinkName, LinkReader, Note, Report, Router, SlotMap, Table};
use seawall::runtime::Monotonic;

fuzz_target!(|bytes: &[u8]| {
    read_link(bytes);
    apply_notes(bytes);
    relay(Router::of_group(), bytes);
    relay(Router::of_cluster(map(), 0), bytes);
    let text = String::from_utf8_lossy(bytes);
    Report::parse(&text).into_iter().for_each(|it| assert_eq!(Report::parse(&it.text()), Some(it)));
    SlotMap::parse(&text).into_iter().for_each(|it| _ = it.owner(0));
});

/// A primary finds the same requests wherever the network has cut the bytes.
fn read_link(bytes: &[u8]) {
    let read = |size: usize| {
        let (mut reader, mut requests) = (LinkReader::default(), Vec::new());
        let is_valid = bytes.chunks(size).all(|part| reader.read(part, &mut requests).is_ok());
        (is_valid, requests)
    };
    assert_eq!(read(1), read(usize::MAX));
}

/// A snapshot of a table gives a table with the same replies.
fn apply_notes(bytes: &[u8]) {
    let (mut table, mut copy) = (Table::default(), Table::default());
    for text in bytes.split(|byte| *byte == b'\n').map(|line| [b"proxy-reply:", line].concat()) {
        Note::parse(&text).into_iter().for_each(|note| table.apply(note));
    }
    table.notes().for_each(|text| Note::parse(&text).into_iter().for_each(|note| copy.apply(note)));
    let name = LinkName { proxy: 1, connection: 1 };
    assert!((0..64).all(|position| table.remembered(name, position) == copy.remembered(name, position)));
    table.messages_after(0).into_iter().flatten().for_each(drop);
}

fn map() -> Rc<SlotMap> {
    Rc::new(SlotMap::parse("1 0-8191 a:1\n2 8192-16383 b:1").expect("it is a map"))
}

/// The bytes are frames for a client's requests. The byte before each frame chooses its shard.
fn relay(mut router: Router<()>, mut bytes: &[u8]) {
    let (map, mut out, mut now) = (map(), Vec::new(), Monotonic(0));
    push_requests(&mut router);
    while let (Ok(()), Some((shard, rest))) = (router.advance(|| map.clone(), now), bytes.split_first()) {
        let index = usize::from(*shard) % router.branches().len();
        let Ok(Some(frame)) = Frame::parse(rest) else { break };
        if !router.branches()[index].has_ended() && router.on_frame(index, &frame, now, &mut out).is_err() {
            return;
        }
        (bytes, now) = (&rest[frame.bytes()..], Monotonic(now.0 + 1_000_000_000));
    }
    router.branches_mut().iter_mut().for_each(|branch| _ = branch.relay.resume(&mut out, now));
}

fn push_requests(router: &mut Router<()>) {
    thread_local!(static TABLE: seawall::engine::table::CommandTable = seawall::commands::table());
    let input = b"MGET a b a\r\nGET a\r\nDEL a b\r\nKEYS *\r\nMULTI\r\nSET b 1\r\nEXEC\r\nSCRIPT EXISTS x\r\nRESET\r\nBLPOP a 0\r\n";
    let (limits, mut batch) = (Limits { bulk_bytes_max: 100, authenticated: true }, Batch::default());
    Parser::default().parse(input, &limits, usize::MAX, &mut batch);
    for (index, request) in batch.iter(input).enumerate() {
        let route = || TABLE.with(|table| seawall::engine::proxy::route(table, request));
        router.push(&input[batch.start(index)..batch.end(index)], route);
    }
}
