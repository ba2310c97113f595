//! Decompresses data that arrive in pieces.

use std::{fmt, io};

use seawall_base::codec::Codec;
use zstd_safe::{DCtx, DParameter, InBuffer, OutBuffer};

use super::{Content, ENVELOPE_BYTES, MAGIC_BYTES, Step, WINDOW_BYTES_MAX, begins_frame, lz4, open};

/// Zstandard does not say where in its input it has failed. So it gets at most this much at a time.
const ZSTD_INPUT_BYTES: usize = 16 << 10;

/// An error in compressed data. Nothing after it can be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Damage {
    /// The position in the compressed data up to which they were read without an error.
    pub at: u64,
    /// Description of the error.
    pub what: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (at offset {})", self.what, self.at)
    }
}

impl From<Damage> for io::Error {
    fn from(damage: Damage) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, damage.to_string())
    }
}

/// It is fed with compressed bytes, and keeps them until they are read.
pub struct Decoder {
    content: Content,
    input: Vec<u8>,
    /// The bytes of `input` before this index are decompressed.
    read_bytes: usize,
    /// The position of `input` in all data.
    start: u64,
    is_input_complete: bool,
    /// `None` until the first bytes have named the codec.
    frames: Option<Frames>,
}

enum Frames {
    Lz4(lz4::Frames),
    Zstd { context: DCtx<'static>, is_between_frames: bool },
}

impl Decoder {
    /// For data that [are compressed](super::is_compressed).
    pub fn new(content: Content) -> Decoder {
        Decoder {
            content,
            input: Vec::new(),
            read_bytes: 0,
            start: 0,
            is_input_complete: false,
            frames: None,
        }
    }

    /// Adds the next compressed bytes. They are ignored if the input has ended.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.is_input_complete {
            return;
        }
        self.start += self.read_bytes as u64;
        self.input.drain(..std::mem::take(&mut self.read_bytes));
        self.input.extend_from_slice(bytes);
    }

    /// Ends the input. An incomplete frame is an error from now on.
    pub fn finish(&mut self) {
        self.is_input_complete = true;
    }

    /// Whether the input has ended. That of a snapshot also ends where something else than a frame follows a frame.
    pub fn is_finished(&self) -> bool {
        self.is_input_complete
    }

    /// The number of bytes that were fed, up to the end of the input.
    pub fn fed_bytes(&self) -> u64 {
        self.start + self.input.len() as u64
    }

    /// Decompresses into `out`, and returns the number of bytes. Fewer than fit mean that more input is needed, or after
    /// [`Decoder::finish`] that the data are complete and their checksums right.
    pub fn read(&mut self, out: &mut [u8]) -> Result<usize, Damage> {
        let mut written_bytes = 0;
        while written_bytes < out.len() {
            let step = self.step(&mut out[written_bytes..]).map_err(|what| self.damage(what))?;
            if step.read_bytes + step.written_bytes == 0 {
                return self.check_end().map(|()| written_bytes);
            }
            self.read_bytes += step.read_bytes;
            written_bytes += step.written_bytes;
        }
        Ok(written_bytes)
    }

    fn step(&mut self, out: &mut [u8]) -> Result<Step, String> {
        if self.frames.is_none() {
            let Some(head) = self.input.first_chunk::<ENVELOPE_BYTES>() else { return Ok(Step::default()) };
            let (codec, start) = open(head, self.content)?;
            (self.frames, self.read_bytes) = (Some(Frames::new(codec)?), start);
        }
        if self.has_trailing_bytes() {
            self.input.truncate(self.read_bytes);
            self.finish();
        }
        if self.frames.as_ref().is_some_and(Frames::is_between) && self.rest().len() < MAGIC_BYTES {
            return Ok(Step::default());
        }
        self.frames.as_mut().map_or(Ok(Step::default()), |it| it.step(&self.input[self.read_bytes..], out))
    }

    fn rest(&self) -> &[u8] {
        &self.input[self.read_bytes..]
    }

    /// Valkey ignores what follows the frames of a file. In an AOF it can be commands.
    fn has_trailing_bytes(&self) -> bool {
        let is_after_frame = self.start + self.read_bytes as u64 > ENVELOPE_BYTES as u64;
        self.content == Content::Snapshot
            && is_after_frame
            && self.frames.as_ref().is_some_and(Frames::is_between)
            && (self.rest().len() >= MAGIC_BYTES || self.is_input_complete)
            && !begins_frame(self.rest())
    }

    fn check_end(&self) -> Result<(), Damage> {
        let is_whole = self.rest().is_empty() && self.frames.as_ref().is_some_and(Frames::is_between);
        if self.is_input_complete && !is_whole {
            let what = "the compressed data end within a frame: they are truncated".to_owned();
            return Err(Damage { at: self.fed_bytes(), what });
        }
        Ok(())
    }

    fn damage(&self, what: String) -> Damage {
        Damage { at: self.start + self.read_bytes as u64, what }
    }
}

impl Frames {
    fn new(codec: Codec) -> Result<Frames, String> {
        if codec == Codec::Lz4 {
            return Ok(Frames::Lz4(lz4::Frames::default()));
        }
        let mut context = DCtx::try_create().ok_or("there is no memory to decompress Zstandard")?;
        context.set_parameter(DParameter::WindowLogMax(WINDOW_BYTES_MAX.ilog2())).map_err(zstd_error)?;
        Ok(Frames::Zstd { context, is_between_frames: true })
    }

    fn step(&mut self, input: &[u8], out: &mut [u8]) -> Result<Step, String> {
        match self {
            Frames::Lz4(frames) => {
                frames.step(input, out).map_err(|why| format!("the LZ4 data cannot be read: {why}"))
            }
            Frames::Zstd { context, is_between_frames } => {
                let mut input = InBuffer::around(&input[..input.len().min(ZSTD_INPUT_BYTES)]);
                let mut out = OutBuffer::around(out);
                *is_between_frames =
                    context.decompress_stream(&mut out, &mut input).map_err(zstd_error)? == 0;
                Ok(Step { read_bytes: input.pos(), written_bytes: out.pos() })
            }
        }
    }

    fn is_between(&self) -> bool {
        match self {
            Frames::Lz4(frames) => frames.is_between(),
            Frames::Zstd { is_between_frames, .. } => *is_between_frames,
        }
    }
}

fn zstd_error(code: usize) -> String {
    match zstd_safe::get_error_name(code) {
        why if why.contains("too much memory") => {
            format!("the Zstandard data need a window of more than {} MB", WINDOW_BYTES_MAX >> 20)
        }
        why => format!("the Zstandard data cannot be read: {}", why.to_lowercase()),
    }
}
