//! The results of reading a file: atomic batches, and how the file ends.

use std::fmt;

use seawall_base::protocol::{Batch, Request};

/// The result of one read.
#[derive(Debug)]
pub enum Next<'a> {
    /// The next atomic batch.
    Batch(AtomicBatch<'a>),
    /// More bytes are needed.
    More,
    /// The file is complete, and all its batches have been returned.
    End,
    /// All complete batches have been returned. What follows them is incomplete.
    Torn(Torn),
    /// All batches up to the requested time have been returned. What follows position `cut_at` is later.
    Later {
        /// Position after the last batch.
        cut_at: u64,
    },
}

/// An atomic batch: a command, or a transaction.
#[derive(Clone, Copy, Debug)]
pub struct AtomicBatch<'a> {
    pub(super) batch: &'a Batch,
    pub(super) bytes: &'a [u8],
    /// Whether it is a transaction with MULTI and EXEC.
    pub is_transaction: bool,
    /// Position of its first byte in the file.
    pub start: u64,
    /// The last time annotation up to its end, in seconds since 1970.
    pub seconds: Option<i64>,
}

impl<'a> AtomicBatch<'a> {
    /// The batch's commands, without MULTI and EXEC. A transaction may be empty.
    pub fn commands(&self) -> impl Iterator<Item = Request<'a>> + use<'a> {
        let around = usize::from(self.is_transaction);
        let (batch, bytes) = (self.batch, self.bytes);
        (around..batch.len() - around).map(move |index| batch.request(index, bytes))
    }

    /// Its bytes, as they are in the file.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Position after its last byte in the file.
    pub fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }
}

/// Where an incomplete file ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TornIn {
    /// Within a request.
    Request,
    /// Within a transaction: EXEC is missing.
    Transaction,
    /// In zeros.
    Zeros,
}

/// The incomplete end of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Torn {
    /// Position where it begins. The file must be truncated to this length.
    pub cut_at: u64,
    /// Number of bytes that truncation removes.
    pub bytes: u64,
    /// Number of complete commands among them. They belong to an incomplete transaction; its MULTI counts
    /// too.
    pub commands: usize,
    /// Where the file ends.
    pub within: TornIn,
}

impl fmt::Display for Torn {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Torn { cut_at, bytes, commands, .. } = self;
        let within = match self.within {
            TornIn::Request => "in the middle of a command",
            TornIn::Transaction => "in the middle of a MULTI/EXEC transaction",
            TornIn::Zeros => "in zero bytes",
        };
        write!(
            formatter,
            "ends {within}: valid up to offset {cut_at}, followed by {bytes} bytes with {commands} complete \
             commands"
        )
    }
}

/// Damage that no crash can cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Corrupt {
    /// Position of the error.
    pub at: u64,
    /// Position up to which the file is valid.
    pub whole: u64,
    /// Description of the error.
    pub what: String,
}

impl fmt::Display for Corrupt {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Corrupt { at, whole, what } = self;
        write!(formatter, "Bad file format at offset {at}: {what}. Valid up to offset {whole}")
    }
}

impl std::error::Error for Corrupt {}
