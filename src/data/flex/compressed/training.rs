//! Makes a dictionary from samples. That takes up to a second, so it is done on another thread.

use std::sync::Arc;

use super::dictionary::{Writer, for_writing};

/// A longer value gives only its beginning. It has enough repetitions of its own.
pub(super) const SAMPLE_BYTES_MAX: usize = 16 << 10;
/// A dictionary gets this part of the size of its samples, within Zstandard's least size and its default.
const DICTIONARY_DIVISOR: usize = 32;
const DICTIONARY_BYTES: (usize, usize) = (256, 110 << 10);
/// One of this number of samples is kept from the training, and judges the result.
const JUDGING_PERIOD: usize = 8;
/// Each dictionary takes memory, so a new one has to be this much better.
const GAIN_PERCENT_MIN: usize = 5;

/// An untrained dictionary begins with this. If it began with Zstandard's magic number, it would be taken for a trained one.
pub(super) const UNTRAINED_HEAD: [u8; 8] = [0; 8];

#[derive(Default)]
struct List {
    bytes: Vec<u8>,
    lengths: Vec<usize>,
}

impl List {
    /// What the samples take with this dictionary.
    fn compressed_bytes(&self, content: Option<&[u8]>) -> Option<usize> {
        let dictionary = content.map_or(Some(None), |it| for_writing(it).map(Some))?;
        let (mut writer, mut rest) = (Writer::default(), &self.bytes[..]);
        let compress = |length: &usize| {
            Some(writer.compress(rest.split_off(..*length)?, dictionary.as_ref())?.len().min(*length))
        };
        self.lengths.iter().map(compress).sum()
    }
}

/// Values from which a dictionary is made.
#[derive(Default)]
pub struct Samples {
    training: List,
    judging: List,
    /// The dictionary that the new one has to beat.
    pub(super) present: Option<Arc<[u8]>>,
}

/// The result of [`Samples::train`].
#[derive(Default)]
pub struct Trained {
    /// `None` if the present dictionary is about as good.
    pub(super) content: Option<Arc<[u8]>>,
}

impl Samples {
    pub(super) fn add(&mut self, bytes: &[u8]) {
        let is_judging = (self.len() + 1).is_multiple_of(JUDGING_PERIOD);
        let list = if is_judging { &mut self.judging } else { &mut self.training };
        let sample = &bytes[..bytes.len().min(SAMPLE_BYTES_MAX)];
        list.bytes.extend_from_slice(sample);
        list.lengths.push(sample.len());
    }

    pub(super) fn len(&self) -> usize {
        self.training.lengths.len() + self.judging.lengths.len()
    }

    pub(super) fn bytes(&self) -> usize {
        self.training.bytes.len() + self.judging.bytes.len()
    }

    /// The samples themselves as a dictionary, which takes no time. A trained one does somewhat better.
    pub(super) fn untrained(&self) -> Arc<[u8]> {
        [&UNTRAINED_HEAD[..], &self.training.bytes].concat().into()
    }

    /// The same samples give the same dictionary.
    pub fn train(self) -> Trained {
        Trained { content: self.candidate().filter(|it| self.is_better(it) == Some(true)).map(Arc::from) }
    }

    /// `None` if the samples are too few.
    fn candidate(&self) -> Option<Vec<u8>> {
        let (least, most) = DICTIONARY_BYTES;
        let mut content = vec![0; (self.bytes() / DICTIONARY_DIVISOR).clamp(least, most)];
        let List { bytes, lengths } = &self.training;
        let length = zstd_safe::train_from_buffer(&mut content[..], bytes, lengths).ok()?;
        content.truncate(length);
        Some(content)
    }

    fn is_better(&self, candidate: &[u8]) -> Option<bool> {
        let before = self.judging.compressed_bytes(self.present.as_deref())?;
        Some(self.judging.compressed_bytes(Some(candidate))? * 100 < before * (100 - GAIN_PERCENT_MIN))
    }
}
