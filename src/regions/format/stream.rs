//! The names and payloads of a stream's elements: its entries, its figures, and the state of its consumer groups.

use seawall_data::types::stream::{Entry, StreamId};

use super::codec::{Buffer, Dot, Input, Output};

const ENTRY: u8 = b'e';
const FIGURES: u8 = b'f';
const GROUP: u8 = b'g';
const CONSUMER: u8 = b'c';
const PENDING: u8 = b'p';

#[derive(Clone, Copy)]
pub enum StreamElement<'a> {
    /// Its payload is its fields and values in turn.
    Entry(StreamId),
    /// Each writer has a cell with its [`Share`], which is followed by the [`Span`]s of the shares that it has replaced.
    Figures,
    /// Its payload is a [`Position`].
    Group(&'a [u8]),
    /// A group and a name. Its payload is the time of its creation.
    Consumer(&'a [u8], &'a [u8]),
    /// A group and an entry. Its payload is a [`Delivery`].
    Pending(&'a [u8], StreamId),
}

impl<'a> StreamElement<'a> {
    #[inline]
    pub fn is_entry(name: &[u8]) -> bool {
        name.first() == Some(&ENTRY)
    }

    pub fn group(self) -> Option<&'a [u8]> {
        match self {
            Self::Group(group) | Self::Consumer(group, _) | Self::Pending(group, _) => Some(group),
            Self::Entry(_) | Self::Figures => None,
        }
    }

    pub fn name(self) -> Buffer {
        let (tag, id, consumer) = match self {
            Self::Entry(id) => (ENTRY, Some(id), None),
            Self::Figures => (FIGURES, None, None),
            Self::Group(_) => (GROUP, None, None),
            Self::Consumer(_, consumer) => (CONSUMER, None, Some(consumer)),
            Self::Pending(_, id) => (PENDING, Some(id), None),
        };
        let mut name = Buffer::from(&[tag]);
        self.group().into_iter().chain(consumer).for_each(|text| name.text(text));
        id.into_iter().for_each(|id| write_id(id, &mut name));
        name
    }

    pub fn parse(name: &'a [u8]) -> Option<StreamElement<'a>> {
        let input = &mut Input(name);
        Some(match input.byte()? {
            ENTRY => Self::Entry(read_id(input).filter(|id| !id.is_zero())?),
            FIGURES => Self::Figures,
            GROUP => Self::Group(input.text()?),
            CONSUMER => Self::Consumer(input.text()?, input.text()?),
            PENDING => Self::Pending(input.text()?, read_id(input)?),
            _ => return None,
        })
    }

    /// Whether this is the one name of some element. A second name for it would have cells of its own.
    pub fn is_name(name: &[u8]) -> bool {
        StreamElement::parse(name).is_some_and(|element| *element.name() == *name)
    }

    /// Whether the element can have this payload.
    pub fn fits(self, payload: &[u8]) -> bool {
        match self {
            Self::Entry(_) => {
                let count =
                    Input(payload).items(Input::text).try_fold(0_usize, |count, it| it.map(|_| count + 1));
                count.is_some_and(|count| count > 0 && count.is_multiple_of(2))
            }
            Self::Figures => Share::parse(payload).is_some(),
            Self::Group(_) => Position::parse(payload).is_some(),
            Self::Consumer(..) => Input(payload).signed().is_some(),
            Self::Pending(..) => Delivery::parse(payload).is_some(),
        }
    }
}

fn write_id(id: StreamId, out: &mut impl Output) {
    out.number(id.ms);
    out.number(id.seq);
}

fn read_id(input: &mut Input<'_>) -> Option<StreamId> {
    Some(StreamId { ms: input.number()?, seq: input.number()? })
}

/// Makes `room` the payload of an entry.
pub fn write_entry(entry: &Entry<'_>, room: &mut Buffer) {
    room.clear();
    entry.words().for_each(|word| room.text(word.text(&mut itoa::Buffer::new())));
}

/// What one writer has added to the figures of a stream. It outlives that writer's entries.
#[derive(Clone, Copy, PartialEq)]
pub struct Share {
    /// The writer's entries have IDs from `first_id` to `last_id`. The IDs of those that are left rise in the order in which
    /// it has added them.
    pub first_id: StreamId,
    pub last_id: StreamId,
    pub entries_added: u64,
    pub max_deleted_id: StreamId,
    /// The time of the write that has begun this share. After a DEL the writer begins another, whose IDs may be lower.
    pub since: u64,
}

impl Share {
    pub const NONE: Share = Share {
        first_id: StreamId::MAX,
        last_id: StreamId::MIN,
        entries_added: 0,
        max_deleted_id: StreamId::MIN,
        since: 0,
    };

    /// Its span, if this is the write of its cell.
    pub fn span(self, Dot { writer, time }: Dot) -> Span {
        let Share { first_id, last_id, since, .. } = self;
        Span { writer, name: writer ^ since, first_id, last_id, until: time, replaced_at: 0 }
    }

    /// Whether any of its figures is higher than that of the other.
    pub fn exceeds(self, other: Share) -> bool {
        self.last_id > other.last_id
            || self.entries_added > other.entries_added
            || self.max_deleted_id > other.max_deleted_id
    }

    pub fn plus(self, other: Share) -> Share {
        Share {
            first_id: self.first_id.min(other.first_id),
            last_id: self.last_id.max(other.last_id),
            entries_added: self.entries_added.saturating_add(other.entries_added),
            max_deleted_id: self.max_deleted_id.max(other.max_deleted_id),
            since: 0,
        }
    }

    pub fn encode(self, replaced: &[Span]) -> Buffer {
        let mut out = Buffer::new();
        [self.first_id, self.last_id, self.max_deleted_id].into_iter().for_each(|id| write_id(id, &mut out));
        out.number(self.entries_added);
        out.number(self.since);
        replaced.iter().for_each(|span| span.write(&mut out));
        out
    }

    pub fn parse(payload: &[u8]) -> Option<Share> {
        Share::read(&mut Input(payload))
    }

    fn read(input: &mut Input<'_>) -> Option<Share> {
        Some(Share {
            first_id: read_id(input)?,
            last_id: read_id(input)?,
            max_deleted_id: read_id(input)?,
            entries_added: input.number()?,
            since: input.number()?,
        })
    }
}

/// Where the entries of a share are. A span outlasts its share while some of them are left, since they may be late for a
/// group in any region.
#[derive(Clone, Copy)]
pub struct Span {
    pub writer: u64,
    /// What a [`Position`] calls the share.
    pub name: u64,
    pub first_id: StreamId,
    pub last_id: StreamId,
    /// The time of the share's last write. Later entries of the writer belong to another one, whatever their IDs.
    pub until: u64,
    /// The time at which the share was last replaced, or 0. Since then, its writer may have used IDs that it had passed before.
    pub replaced_at: u64,
}

impl Span {
    /// The span of the share in the payload of a write, and those of the shares that it has replaced.
    pub fn all_in(payload: &[u8], dot: Dot) -> impl Iterator<Item = Span> {
        let mut input = Input(payload);
        let own = Share::read(&mut input).map(|share| share.span(dot));
        own.into_iter().chain(input.checked_items(Span::read))
    }

    /// The share by which its writer goes on with this span. Other shares have taken over its counters.
    pub fn continued(self) -> Share {
        let Span { first_id, last_id, .. } = self;
        Share { first_id, last_id, since: self.name ^ self.writer, ..Share::NONE }
    }

    fn write(self, out: &mut Buffer) {
        out.word(self.writer);
        out.word(self.name);
        write_id(self.first_id, out);
        write_id(self.last_id, out);
        out.number(self.until);
    }

    fn read(input: &mut Input<'_>) -> Option<Span> {
        let (writer, name) = (input.word()?, input.word()?);
        let (first_id, last_id, until) = (read_id(input)?, read_id(input)?, input.number()?);
        Some(Span { writer, name, first_id, last_id, until, replaced_at: until })
    }
}

/// The ID up to which a group has been shown the entries of a share.
#[derive(Clone, Copy)]
pub struct Known {
    pub share: u64,
    pub id: StreamId,
    /// The time of the share's last write that the group has seen. Not all releases store it.
    pub time: Option<u64>,
}

/// How far a group has read. An entry of another region can arrive after the group has passed its ID, so the last ID alone
/// does not tell what was delivered.
pub struct Position {
    pub last_id: StreamId,
    pub entries_read: Option<i64>,
    /// A client has set the position beyond the end of the stream, to skip all entries up to this ID.
    pub skipped_id: StreamId,
    pub known: Vec<Known>,
}

impl Position {
    /// A share's time follows its ID in the same form, under the inverse of its name. A release that knows no times takes
    /// that for a share that the stream does not have.
    pub fn encode(&self) -> Buffer {
        let mut out = Buffer::new();
        write_id(self.last_id, &mut out);
        out.signed(self.entries_read.unwrap_or(-1));
        write_id(self.skipped_id, &mut out);
        for Known { share, id, time } in &self.known {
            let time = time.map(|ms| (!share, StreamId { ms, seq: 0 }));
            for (name, id) in [(*share, *id)].into_iter().chain(time) {
                out.word(name);
                write_id(id, &mut out);
            }
        }
        out
    }

    pub fn parse(payload: &[u8]) -> Option<Position> {
        let input = &mut Input(payload);
        Some(Position {
            last_id: read_id(input)?,
            entries_read: Some(input.signed()?).filter(|read| *read != -1),
            skipped_id: read_id(input)?,
            known: Position::read_known(input)?,
        })
    }

    fn read_known(input: &mut Input<'_>) -> Option<Vec<Known>> {
        let mut known = Vec::<Known>::new();
        for item in input.items(|it| Some((it.word()?, read_id(it)?))) {
            let (share, id) = item?;
            match known.last_mut() {
                Some(last) if last.share == !share => last.time = Some(id.ms),
                _ => known.push(Known { share, id, time: None }),
            }
        }
        Some(known)
    }
}

/// The state of a pending entry.
pub struct Delivery<'a> {
    pub consumer: &'a [u8],
    pub delivered_ms: i64,
    pub deliveries: i64,
}

impl<'a> Delivery<'a> {
    pub fn encode(&self) -> Buffer {
        let mut out = Buffer::new();
        out.signed(self.delivered_ms);
        out.signed(self.deliveries);
        out.raw(self.consumer);
        out
    }

    pub fn parse(payload: &'a [u8]) -> Option<Delivery<'a>> {
        let input = &mut Input(payload);
        Some(Delivery { delivered_ms: input.signed()?, deliveries: input.signed()?, consumer: input.0 })
    }
}
