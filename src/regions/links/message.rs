//! The frames of a link: a length, its complement, a message, and a checksum.
//!
//! An extended link also has *short frames*, since many have a single small batch. They have a length, its complement and a
//! checksum in eight bytes, and then the items of [`Message::Batches`]. That checksum is never 0. It stands where the
//! length of any other frame has only zeros.

use xxhash_rust::xxh3::xxh3_64;

use crate::format::codec::{Input, Output};
use crate::vector::Vector;

/// The limit for a frame of the sender. One element may have a key, a name and a value of 512 MB each.
pub const FRAME_BYTES_MAX: usize = 2 << 30;
/// The limit for a frame of the reader. The largest vector fits.
pub const ACK_BYTES_MAX: usize = 4 << 20;

const HEADER_BYTES: usize = 16;
const SHORT_HEADER_BYTES: usize = 8;
const DAMAGED: &str = "a damaged frame has arrived";

/// What a server knows of one region.
#[derive(Clone, PartialEq, Debug)]
pub struct Progress {
    pub region: String,
    /// The server has all that the region has written up to this time of that region's clock, in Unix milliseconds.
    pub complete_ms: i64,
    /// The region has been sent no dot with a later time.
    pub sent_time: u64,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Message<'a> {
    /// The first message of each end: its writer, its clock in Unix milliseconds, and its vector.
    Hello(u64, i64, Vector),
    /// From the reader: its clock, and the changes of its vector.
    Ack(i64, Vector),
    /// From the reader: it has paused its other links, and wants a merge for the [`Message::Gap`] with this number.
    WantMerge(u64),
    /// Batches and notices with their lengths. An empty one keeps the link alive.
    Batches(&'a [u8]),
    /// It holds for the reader too, which has been sent all batches from before it.
    Heartbeat(Vec<Progress>),
    /// The backlog lacks batches that the reader needs.
    Gap(u64),
    /// The backlog has all that the reader needs.
    Resume,
    /// The seed of the hashes, and the vector whose cells are shown.
    MergeBegin(u64, Vector),
    /// The hashes of cells that the reader covers, those of small collections, and sections that add the others.
    Cells(&'a [u8], &'a [u8], &'a [u8]),
    MergeEnd(Vector),
}

impl<'a> Message<'a> {
    pub fn write(&self, out: &mut Vec<u8>) {
        let start = out.len() + HEADER_BYTES;
        out.resize(start, 0);
        self.write_body(out);
        let length = (out.len() - start) as u64;
        out[start - HEADER_BYTES..start]
            .copy_from_slice([length, !length].map(u64::to_le_bytes).as_flattened());
        out.word(xxh3_64(&out[start..]));
    }

    /// [`Message::write`] for an extended link.
    pub(super) fn write_briefly(&self, out: &mut Vec<u8>) {
        let Message::Batches(items) = self else { return self.write(out) };
        let Ok(length) = u16::try_from(items.len()) else { return self.write(out) };
        out.raw([length, !length].map(u16::to_le_bytes).as_flattened());
        out.raw(&short_checksum(items));
        out.raw(items);
    }

    fn write_body(&self, out: &mut Vec<u8>) {
        let mut put = |tag, words: &[u64], vector: Option<&Vector>, texts: &[&[u8]]| {
            out.byte(tag);
            words.iter().for_each(|word| out.word(*word));
            vector.iter().for_each(|vector| vector.write(out));
            texts.iter().for_each(|text| out.text(text));
        };
        match self {
            Message::Hello(writer, clock_ms, vector) => {
                put(b'H', &[*writer, *clock_ms as u64], Some(vector), &[])
            }
            Message::Ack(clock_ms, changes) => put(b'A', &[*clock_ms as u64], Some(changes), &[]),
            Message::WantMerge(gap) => put(b'W', &[*gap], None, &[]),
            Message::Batches(batches) => put(b'B', &[], None, &[batches]),
            Message::Heartbeat(all) => put(b'P', &[], None, &[&encode_progress(all)]),
            Message::Gap(number) => put(b'G', &[*number], None, &[]),
            Message::Resume => put(b'R', &[], None, &[]),
            Message::MergeBegin(seed, vector) => put(b'M', &[*seed], Some(vector), &[]),
            Message::Cells(hashes, parts, sections) => put(b'C', &[], None, &[hashes, parts, sections]),
            Message::MergeEnd(vector) => put(b'E', &[], Some(vector), &[]),
        }
    }

    /// The first message, and the length of its frame. `None` if that is incomplete.
    pub fn parse(bytes: &'a [u8], bytes_max: usize) -> Result<Option<(Message<'a>, usize)>, String> {
        if let Some((header, rest)) = bytes.split_first_chunk::<SHORT_HEADER_BYTES>()
            && header[4..] != [0; 4]
        {
            return Message::parse_short(*header, rest);
        }
        let mut input = Input(bytes);
        let Some((length, complement)) = input.word().zip(input.word()) else { return Ok(None) };
        if length != !complement {
            return Err(DAMAGED.into());
        }
        if length > bytes_max as u64 {
            return Err(format!(
                "an oversized frame has arrived: {length} bytes are more than {bytes_max}. A frame must fit into maxmemory"
            ));
        }
        let Some((body, checksum)) = input.0.split_off(..length as usize).zip(input.word()) else {
            return Ok(None);
        };
        let message =
            (xxh3_64(body) == checksum).then_some(body).and_then(Message::parse_body).ok_or(DAMAGED)?;
        Ok(Some((message, bytes.len() - input.0.len())))
    }

    fn parse_short(
        header: [u8; SHORT_HEADER_BYTES],
        rest: &'a [u8],
    ) -> Result<Option<(Message<'a>, usize)>, String> {
        let [length, complement] = [0, 2].map(|at| u16::from_le_bytes([header[at], header[at + 1]]));
        match rest.get(..length.into()) {
            _ if length != !complement => Err(DAMAGED.into()),
            Some(items) if header[4..] != short_checksum(items) => Err(DAMAGED.into()),
            items => Ok(items.map(|items| (Message::Batches(items), SHORT_HEADER_BYTES + items.len()))),
        }
    }

    pub fn parse_body(body: &'a [u8]) -> Option<Message<'a>> {
        let input = &mut Input(body);
        let message = match input.byte()? {
            b'H' => Message::Hello(input.word()?, input.word()? as i64, Vector::read(input)?),
            b'A' => Message::Ack(input.word()? as i64, Vector::read(input)?),
            b'W' => Message::WantMerge(input.word()?),
            b'B' => Message::Batches(input.text()?),
            b'P' => Message::Heartbeat(Input(input.text()?).items(read_progress).collect::<Option<_>>()?),
            b'G' => Message::Gap(input.word()?),
            b'R' => Message::Resume,
            b'M' => Message::MergeBegin(input.word()?, Vector::read(input)?),
            b'C' => Message::Cells(
                input.text().filter(|it| it.len().is_multiple_of(16))?,
                input.text()?,
                input.text()?,
            ),
            b'E' => Message::MergeEnd(Vector::read(input)?),
            _ => return None,
        };
        input.0.is_empty().then_some(message)
    }
}

fn short_checksum(items: &[u8]) -> [u8; 4] {
    (xxh3_64(items) as u32).max(1).to_le_bytes()
}

fn encode_progress(all: &[Progress]) -> Vec<u8> {
    let mut out = Vec::new();
    for progress in all {
        out.text(progress.region.as_bytes());
        out.signed(progress.complete_ms);
        out.number(progress.sent_time);
    }
    out
}

fn read_progress(input: &mut Input<'_>) -> Option<Progress> {
    Some(Progress {
        region: input.name()?.to_owned(),
        complete_ms: input.signed()?,
        sent_time: input.number()?,
    })
}
