//! What search says in the replication stream and in snapshots beside its commands.

use seawall_engine::state::database_of_note;
use seawall_search_query::schema::{Definition, FieldId};
use seawall_search_query::words::{IndexRules, WordRules};

use super::versions::{Item, Version};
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
    /// The rules for the words of the index whose definition precedes it. Without this note it has version 1.
    Rules {
        index: &'a [u8],
        rules: IndexRules,
    },
    /// The beginning or the end of the primary's backfill.
    Backfill {
        index: &'a [u8],
        is_end: bool,
    },
}

impl<'a> Note<'a> {
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Note::Mark { index, mark } => of_field(0, index, mark.field, |out| out.count(mark.count)),
            Note::Graph { index, field, part } => of_field(1, index, *field, |out| out.bytes(part)),
            Note::Version(item, version) => of_item(2, item, *version, &[]),
            Note::Contents(item, version, contents) => of_item(3, item, *version, contents),
            Note::Rules { index, rules } => of_index(4, index, |out| write_rules(out, *rules)),
            Note::Backfill { index, is_end } => of_index(5, index, |out| out.flags([*is_end])),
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
            4 => Note::Rules { index: input.bytes()?, rules: read_rules(input)? },
            5 => Note::Backfill { index: input.bytes()?, is_end: input.flags::<1>()?[0] },
            _ => return None,
        })
    }

    /// `None` if the definition needs no such note.
    pub fn of_rules(definition: &'a Definition) -> Option<Note<'a>> {
        let rules = definition.index_rules();
        (rules.version() > 1).then_some(Note::Rules { index: &definition.name, rules })
    }
}

/// Whether a note of a snapshot is a part of a graph, which fits only the keys of that snapshot.
pub fn is_graph_note(note: &[u8]) -> bool {
    matches!(Note::decode(database_of_note(note).1), Some(Note::Graph { .. }))
}

/// Whether a note makes, changes or drops an index or a dictionary.
pub fn is_definition_note(note: &[u8]) -> bool {
    matches!(Note::decode(database_of_note(note).1), Some(Note::Contents(..) | Note::Rules { .. }))
}

/// Nodes that do not know version 3 pass over its flag. So they take version 2, which is nearest to it.
fn write_rules(out: &mut Writer, rules: IndexRules) {
    out.count(rules.base() as usize);
    if rules.folds() {
        out.flags([true]);
    }
}

fn read_rules(input: &mut Reader<'_>) -> Option<IndexRules> {
    let base = *WordRules::ALL.get(input.count::<usize>()?)?;
    Some(IndexRules::new(base, input.flags() == Some([true])))
}

fn of_index(kind: u8, index: &[u8], rest: impl FnOnce(&mut Writer)) -> Vec<u8> {
    let mut out = Writer([PREFIX, &[kind]].concat());
    out.bytes(index);
    rest(&mut out);
    out.0
}

fn of_field(kind: u8, index: &[u8], field: FieldId, rest: impl FnOnce(&mut Writer)) -> Vec<u8> {
    of_index(kind, index, |out| {
        out.count(field);
        rest(out);
    })
}

fn of_item(kind: u8, item: &Item, version: Version, rest: &[u8]) -> Vec<u8> {
    let mut out = Writer([PREFIX, &[kind]].concat());
    item.write(&mut out);
    version.write(&mut out);
    out.0.extend(rest);
    out.0
}
