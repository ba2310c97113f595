//! What search says in the replication stream and in snapshots beside its commands.

use seawall_search_query::schema::FieldId;

use crate::catalog::{Item, Version};
use crate::index::Mark;
use crate::wire::{Reader, Writer};

/// Each note begins with this, and the number of its kind. Unknown kinds are passed over.
const PREFIX: &[u8] = b"search:";

#[derive(Debug)]
pub enum Note<'a> {
    Mark {
        index: &'a [u8],
        mark: Mark,
    },
    /// A part of a saved graph. An empty one ends the graph.
    Graph {
        index: &'a [u8],
        field: FieldId,
        part: &'a [u8],
    },
    /// The version of an item.
    Version(Item, Version),
    /// A whole item: from another shard, or with what RediSearch's format cannot express.
    Contents(Item, Version, &'a [u8]),
}

impl<'a> Note<'a> {
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Note::Mark { index, mark } => of_field(0, index, mark.field, |out| out.count(mark.count)),
            Note::Graph { index, field, part } => of_field(1, index, *field, |out| out.bytes(part)),
            Note::Version(item, version) => of_item(2, item, *version, &[]),
            Note::Contents(item, version, contents) => of_item(3, item, *version, contents),
        }
    }

    pub fn decode(bytes: &'a [u8]) -> Option<Note<'a>> {
        let input = &mut Reader(bytes.strip_prefix(PREFIX)?);
        Some(match input.number()? {
            0 => Note::Mark {
                index: input.bytes()?,
                mark: Mark { field: input.count()?, count: input.count()? },
            },
            1 => Note::Graph { index: input.bytes()?, field: input.count()?, part: input.bytes()? },
            2 => Note::Version(Item::read(input)?, Version::read(input)?),
            3 => Note::Contents(Item::read(input)?, Version::read(input)?, input.0),
            _ => return None,
        })
    }
}

/// Whether a note of a snapshot is a part of a graph, which fits only the keys of that snapshot.
pub fn is_graph_note(note: &[u8]) -> bool {
    matches!(Note::decode(note), Some(Note::Graph { .. }))
}

/// Whether a note makes, changes or drops an index or a dictionary.
pub fn is_definition_note(note: &[u8]) -> bool {
    matches!(Note::decode(note), Some(Note::Contents(..)))
}

fn of_field(kind: u8, index: &[u8], field: FieldId, rest: impl FnOnce(&mut Writer)) -> Vec<u8> {
    let mut out = Writer([PREFIX, &[kind]].concat());
    out.bytes(index);
    out.count(field);
    rest(&mut out);
    out.0
}

fn of_item(kind: u8, item: &Item, version: Version, rest: &[u8]) -> Vec<u8> {
    let mut out = Writer([PREFIX, &[kind]].concat());
    item.write(&mut out);
    version.write(&mut out);
    out.0.extend(rest);
    out.0
}
