//! The reply of FT.INFO before it is written.

use seawall_base::protocol::Version;
use seawall_base::protocol::reply::Reply;

use crate::commands::common::write_name;

pub type Pairs = Vec<(&'static str, Tree)>;

#[derive(Clone)]
pub enum Tree {
    Name(Vec<u8>),
    Bulk(Vec<u8>),
    Integer(usize),
    Double(f64),
    Array(Vec<Tree>),
    Map(Pairs),
    /// A map whose flags are bare words at its end in RESP2.
    Flagged(Pairs, Vec<Tree>),
}

pub fn name(text: impl AsRef<[u8]>) -> Tree {
    Tree::Name(text.as_ref().into())
}

impl Tree {
    pub fn write(self, reply: &mut Reply<'_>) {
        match self {
            Tree::Name(text) => write_name(reply, &text),
            Tree::Bulk(bytes) => reply.bulk(&bytes),
            Tree::Integer(number) => reply.integer(number as i64),
            Tree::Double(number) => reply.double(number),
            Tree::Array(all) => {
                reply.array(all.len());
                all.into_iter().for_each(|it| it.write(reply));
            }
            Tree::Map(pairs) => {
                reply.map(pairs.len());
                flat(pairs).for_each(|it| it.write(reply));
            }
            Tree::Flagged(pairs, flags) => flagged(pairs, flags, reply.version()).write(reply),
        }
    }
}

fn flat(pairs: Pairs) -> impl Iterator<Item = Tree> {
    pairs.into_iter().flat_map(|(key, value)| [name(key), value])
}

fn flagged(mut pairs: Pairs, flags: Vec<Tree>, version: Version) -> Tree {
    if version == Version::Resp2 {
        return Tree::Array(flat(pairs).chain(flags).collect());
    }
    pairs.push(("flags", Tree::Array(flags)));
    Tree::Map(pairs)
}
