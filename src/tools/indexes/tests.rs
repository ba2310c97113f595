//! Recorded replies of RediSearch against the commands that it was given.

use std::io::Write;
use std::os::unix::net::UnixStream;

use super::{Catalog, Kind, asking};
use crate::connection::Connection;
use crate::replies::Fields;

fn recorded(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../../tests/data/search/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

#[test]
fn the_replies_of_redisearch_give_the_definitions_that_it_was_sent() {
    let (near, mut far) = UnixStream::pair().unwrap();
    far.write_all(&recorded("replies.resp")).unwrap();
    far.shutdown(std::net::Shutdown::Write).unwrap();
    let found = asking::catalog(&mut Connection::over(near), &Fields::default(), []).unwrap();

    let text = String::from_utf8(recorded("commands.txt")).unwrap();
    let lines = text.lines().filter(|line| line.starts_with("FT."));
    let mut sent = Catalog::of_commands(lines.map(|line| line.split(' ').map(Vec::from).collect())).unwrap();
    sent.items.retain(|name, _| name.0 == Kind::Index);
    assert_eq!((found.index_count(), found.items), (5, sent.items));
}
