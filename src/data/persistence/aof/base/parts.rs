//! Writes large values in parts.
//!
//! The commands for a stream depend on all of its data. So a large stream is written as one RESTORE, which is
//! collected until it is complete. So is a value of a module.

use seawall_base::text::DoubleText;

use super::commands::{Commands, Row, end_key, expire_field};
use crate::dump::{Parts, VERSION_MIN, Writer, sealed_as};
use crate::types::list::Content;
use crate::types::module::Piece;
use crate::types::{Head, Part};

/// A value that is being written in parts.
pub(super) struct Open {
    key: Vec<u8>,
    expiry_ms: Option<i64>,
    /// Number of parts to come; for a string, number of bytes.
    left: usize,
    way: Way,
}

enum Way {
    /// The parts are bytes of one argument.
    Word,
    /// Each part is an element of a [`Row`].
    Row(Row),
    /// Each part has separate commands.
    Alone,
    Payload(Parts, Writer),
}

impl Way {
    fn payload(head: Head, compress: bool) -> Way {
        let parts = Parts::new(head, VERSION_MIN);
        let mut writer = Writer::new(vec![parts.format().code()], compress);
        parts.head(&mut writer, head);
        Way::Payload(parts, writer)
    }
}

impl Open {
    pub fn begin(
        commands: &mut Commands,
        key: &[u8],
        head: Head,
        expiry_ms: Option<i64>,
        compress: bool,
    ) -> Open {
        let (left, way) = match head {
            Head::Text { len } => {
                commands.begin(b"SET", 2).word(key).begin_word(len);
                (len, Way::Word)
            }
            Head::Hash { len, soonest: None } => (len, Way::Row(Row::new(b"HMSET", 2, len))),
            Head::Hash { len, soonest: Some(_) } => (len, Way::Alone),
            Head::Set { len } => (len, Way::Row(Row::new(b"SADD", 1, len))),
            Head::SortedSet { len } => (len, Way::Row(Row::new(b"ZADD", 2, len))),
            Head::List { nodes } => (nodes, Way::Alone),
            Head::Stream { counts, .. } => (counts.total(), Way::payload(head, false)),
            Head::Module { .. } => (usize::MAX, Way::payload(head, compress)),
        };
        Open { key: key.to_vec(), expiry_ms, left, way }
    }

    /// Whether the last command still lacks elements.
    pub fn is_within_command(&self) -> bool {
        matches!(&self.way, Way::Row(row) if row.is_within_command())
    }

    /// Adds a part. Returns true if it was the last one.
    pub fn part(&mut self, commands: &mut Commands, part: Part<'_>) -> bool {
        let (key, mut weight) = (&self.key, 1);
        match (&mut self.way, part) {
            (Way::Word, Part::Text(text)) => {
                commands.out.extend_from_slice(text);
                weight = text.len();
            }
            (Way::Payload(parts, writer), part) => parts.part(writer, part),
            (Way::Row(row), Part::Field(field)) => {
                row.element(commands, key).item(field.name).item(field.value);
            }
            (Way::Row(row), Part::Member(member)) => _ = row.element(commands, key).item(member),
            (Way::Row(row), Part::Element(element)) => {
                row.element(commands, key).word(&DoubleText::of(element.score)).item(element.member);
            }
            (Way::Alone, Part::Field(field)) => {
                commands.begin(b"HMSET", 3).word(key).item(field.name).item(field.value);
                if let Some(at_ms) = field.expiry {
                    expire_field(commands, key, at_ms, field.name);
                }
            }
            (Way::Alone, Part::Node(content)) => node(commands, key, content),
            // Does not occur: the head has fixed the type of the parts.
            _ => {}
        }
        let is_last = matches!(part, Part::Module(Piece::End));
        self.left = if is_last { 0 } else { self.left.saturating_sub(weight) };
        if self.left == 0 {
            self.end(commands);
        }
        self.left == 0
    }

    fn end(&mut self, commands: &mut Commands) {
        match std::mem::replace(&mut self.way, Way::Alone) {
            Way::Payload(parts, writer) => {
                commands.whole(&[b"RESTORE", &self.key, b"0", &sealed_as(writer, parts.format())]);
            }
            Way::Word => commands.end_word(),
            Way::Row(_) | Way::Alone => {}
        }
        end_key(commands, &self.key, self.expiry_ms);
    }
}

fn node(commands: &mut Commands, key: &[u8], content: Content<'_>) {
    match content {
        Content::Plain(text) => commands.whole(&[b"RPUSH", key, text]),
        Content::Packed(pack) => {
            let mut row = Row::new(b"RPUSH", 1, pack.len());
            pack.iter().for_each(|item| _ = row.element(commands, key).item(item));
        }
    }
}
