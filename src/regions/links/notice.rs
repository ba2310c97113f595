//! *Notices* are what the ends of an extended link tell each other beside batches. They are in no file.
//!
//! A notice stands in [`Message::Batches`] as a batch does, so it keeps its place among the writes. The first byte of a
//! batch is its version, and that of a notice is a letter. A notice of an unknown kind is passed over.

use super::message::Message;
use crate::backlog::Backlog;
use crate::format::codec::{Input, Output};
use crate::vector::Vector;

/// How far a region is with the upgrade to a format.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Readiness {
    /// A replica or a member of its group does not know that format.
    #[default]
    HasOldServer,
    /// Such a server may still connect.
    Unsure,
    Upgraded,
    /// All its peers are upgraded too.
    WithPeers,
}

/// What a primary says of itself, first and whenever that changes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct Standing {
    /// For the second format and the third.
    pub readiness: [Readiness; 2],
    /// It has begun its metadata itself, and has met only such regions. So it shares no data with an older server.
    pub is_new: bool,
    /// It has caught up after its start.
    pub is_serving: bool,
    pub has_keys: bool,
}

/// What a sender has heard of a server of a third region, directly or through others.
pub struct Report {
    pub region: String,
    pub writer: u64,
    /// The number of regions that have passed it on.
    pub hops: u8,
    /// What that server has acknowledged. In a notice: the changes since the last one.
    pub vector: Vector,
}

/// Why a sender sends nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Obstacle {
    /// It ends by itself.
    Passing,
    /// An operator has to act.
    Lasting,
    /// An operator has to act, and it is the reader that does not belong to the deployment.
    ReaderIsOutside,
}

/// What passes between the clients of two regions, and is lost if it finds no link.
#[doc(hidden)]
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Passing<'a> {
    /// A message of PUBLISH, or of SPUBLISH.
    Published { is_sharded: bool, channel: &'a [u8], text: &'a [u8] },
    /// Keys that clients have read, for [`used_keys`].
    Used(&'a [u8]),
}

pub enum Notice<'a> {
    Standing(Standing),
    /// From the sender, which sends nothing more.
    Refused(Obstacle, &'a str),
    /// The reader must have these batches before it goes on. `relay.rs` reads them.
    Needs(&'a [u8]),
    /// A client waits for the reader's acknowledgement.
    WantAck,
    /// The answer to [`Notice::Rewind`]. The link goes on as after its greeting.
    Rewound,
    /// All that the sender has heard of those servers which the reader does not hear itself.
    Reports(Vec<Report>),
    /// The memory of the sender's keys and metadata, before a merge.
    DataBytes(u64),
    /// With its offset in the sender's backlog, by which none is delivered twice.
    Passing(u64, Passing<'a>),
    /// From the reader: the writers whose batches it gets on other links.
    Direct(Vec<u64>),
    /// From the reader: it drops all until [`Notice::Rewound`]. It lacks what passes from this offset on.
    Rewind(u64),
    /// From the reader: its clock, and the changes of [`crate::store::Store::extensions`].
    Extensions(i64, Vector),
    Unknown,
}

impl<'a> Notice<'a> {
    /// Appends a frame that has only this notice.
    pub fn send(&self, out: &mut Vec<u8>) {
        let mut items = Vec::new();
        items.text(&self.encode());
        Message::Batches(&items).write_briefly(out);
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut body = vec![0];
        let out = &mut body;
        let tag = match self {
            Notice::Standing(it) => {
                let [second, third] = it.readiness.map(|it| it as u8);
                out.raw(&[second, it.is_new.into(), it.is_serving.into(), it.has_keys.into(), third]);
                b'S'
            }
            Notice::Refused(obstacle, why) => {
                out.byte(*obstacle as u8);
                out.raw(why.as_bytes());
                b'F'
            }
            Notice::Needs(needs) => {
                out.raw(needs);
                b'N'
            }
            Notice::Reports(reports) => {
                reports.iter().for_each(|report| report.write(out));
                b'R'
            }
            Notice::DataBytes(bytes) => {
                out.number(*bytes);
                b'B'
            }
            Notice::Passing(offset, passing) => {
                out.number(*offset);
                passing.write(out);
                b'P'
            }
            Notice::Direct(writers) => {
                writers.iter().for_each(|writer| out.word(*writer));
                b'D'
            }
            Notice::Rewind(offset) => {
                out.number(*offset);
                b'W'
            }
            Notice::Extensions(clock_ms, changes) => {
                out.signed(*clock_ms);
                changes.write(out);
                b'X'
            }
            Notice::WantAck => b'A',
            Notice::Rewound => b'O',
            Notice::Unknown => b'?',
        };
        body[0] = tag;
        body
    }

    /// `None` if the bytes are damaged, or a batch.
    pub fn parse(bytes: &'a [u8]) -> Option<Notice<'a>> {
        let input = &mut Input(bytes);
        Some(match input.byte().filter(u8::is_ascii_alphabetic)? {
            b'S' => Notice::Standing(Standing::read(input)?),
            b'F' => {
                let all = [Obstacle::Passing, Obstacle::Lasting, Obstacle::ReaderIsOutside];
                Notice::Refused(*all.get(usize::from(input.byte()?))?, str::from_utf8(input.0).ok()?)
            }
            b'N' => Notice::Needs(input.0),
            b'A' => Notice::WantAck,
            b'O' => Notice::Rewound,
            b'R' => Notice::Reports(input.items(Report::read).collect::<Option<_>>()?),
            b'B' => Notice::DataBytes(input.number()?),
            b'P' => Notice::Passing(input.number()?, Passing::parse(input.0)?),
            b'D' => Notice::Direct(input.items(Input::word).collect::<Option<_>>()?),
            b'W' => Notice::Rewind(input.number()?),
            b'X' => Notice::Extensions(input.signed()?, Vector::read(input)?),
            _ => Notice::Unknown,
        })
    }
}

impl Standing {
    fn read(input: &mut Input<'_>) -> Option<Standing> {
        let all = [Readiness::HasOldServer, Readiness::Unsure, Readiness::Upgraded, Readiness::WithPeers];
        let second = *all.get(usize::from(input.byte()?))?;
        let (is_new, is_serving, has_keys) = (input.flag()?, input.flag()?, input.flag()?);
        // A server of the second format says no more.
        let third = *all.get(usize::from(input.byte().unwrap_or(0)))?;
        Some(Standing { readiness: [second, third], is_new, is_serving, has_keys })
    }

    pub fn readiness_for(self, format: u8) -> Readiness {
        self.readiness.get(usize::from(format.wrapping_sub(2))).copied().unwrap_or_default()
    }

    /// The latest format that all servers of its region know.
    pub fn format(self) -> u8 {
        1 + self.readiness.iter().take_while(|it| **it != Readiness::HasOldServer).count() as u8
    }
}

impl Report {
    fn write(&self, out: &mut Vec<u8>) {
        out.text(self.region.as_bytes());
        out.word(self.writer);
        out.byte(self.hops);
        self.vector.write(out);
    }

    fn read(input: &mut Input<'_>) -> Option<Report> {
        let region = input.name()?.to_owned();
        Some(Report { region, writer: input.word()?, hops: input.byte()?, vector: Vector::read(input)? })
    }
}

impl<'a> Passing<'a> {
    /// Appends what [`Passing::parse`] reads.
    pub fn write(self, out: &mut Vec<u8>) {
        match self {
            Passing::Published { is_sharded, channel, text } => {
                out.byte(is_sharded.into());
                out.text(channel);
                out.raw(text);
            }
            Passing::Used(keys) => {
                out.byte(b'U');
                out.raw(keys);
            }
        }
    }

    pub fn parse(bytes: &'a [u8]) -> Option<Passing<'a>> {
        let input = &mut Input(bytes);
        Some(match input.byte()? {
            b'U' => Passing::Used(input.0),
            sharded => Passing::Published { is_sharded: sharded == 1, channel: input.text()?, text: input.0 },
        })
    }
}

impl Backlog {
    /// Has something passed to the peers that read from this server now, behind the batches so far.
    #[doc(hidden)]
    pub fn pass(&mut self, passing: Passing<'_>) {
        self.push_item(&Notice::Passing(self.end(), passing).encode());
    }
}

/// Appends a key that was read, with its database and its frequency for LFU.
#[doc(hidden)]
pub fn write_used_key((db, key, frequency): (usize, &[u8], u8), out: &mut Vec<u8>) {
    out.number(db as u64);
    out.text(key);
    out.byte(frequency);
}

/// The keys that [`write_used_key`] has written, up to any damage.
#[doc(hidden)]
pub fn used_keys(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8], u8)> {
    Input(bytes).checked_items(|input| Some((input.size()?, input.text()?, input.byte()?)))
}
