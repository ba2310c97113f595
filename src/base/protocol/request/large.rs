//! A large argument that is read into a buffer of its own. That buffer can become the stored value, so the
//! argument is never copied and takes about its own size in memory.

use super::batch::Place;
use super::parser::{Progress, Split};

/// The memory that is reserved at first. Only when it is full is the rest reserved, because a client may
/// announce a length and never send the data. Reserved memory costs nothing until it is written.
const BELIEVED_BYTES: usize = 1024 * 1024;
/// Space for the short arguments that may follow, such as a TTL.
const FOLLOWING_BYTES: usize = 256;
/// The length of the `\r\n` after an argument.
const LINE_END_BYTES: usize = 2;

/// A request with a large argument that is being read into a buffer of its own.
#[derive(Debug)]
pub struct LargeArgument {
    /// The part of the request that was parsed before.
    split: Box<Split>,
    /// The bytes of the request before the argument.
    head: Vec<u8>,
    /// The bytes that have arrived of the argument and its line break.
    value: Vec<u8>,
    length: usize,
}

impl LargeArgument {
    /// Begins with an `input` that ends within the argument. `length` is the length of the whole argument in
    /// bytes.
    pub(super) fn new(split: Box<Split>, input: &[u8], length: usize) -> LargeArgument {
        let (head, begun) = input.split_at(split.progress.at.min(input.len()));
        let mut large = LargeArgument { split, head: head.to_vec(), value: Vec::new(), length };
        large.value.reserve_exact(large.whole_bytes().min(BELIEVED_BYTES.max(begun.len())));
        large.value.extend_from_slice(begun);
        large
    }

    /// The capacity that the buffer needs when all is read.
    fn whole_bytes(&self) -> usize {
        self.length + self.head.len() + FOLLOWING_BYTES
    }

    /// The length of the whole argument, in bytes.
    pub fn length(&self) -> usize {
        self.length
    }

    /// The part of the argument that has arrived.
    pub fn come(&self) -> &[u8] {
        &self.value[..self.value.len().min(self.length)]
    }

    /// The number of bytes that have arrived, including those before the argument.
    pub fn bytes(&self) -> usize {
        self.head.len() + self.value.len()
    }

    /// The bytes that are reserved for what is missing.
    #[doc(hidden)]
    pub fn free_bytes(&self) -> usize {
        self.value.capacity() - self.value.len()
    }

    /// The number of bytes that are missing, including the line break.
    pub fn missing(&self) -> usize {
        self.length + LINE_END_BYTES - self.value.len()
    }

    /// The buffer to which the caller appends the missing bytes. It has free capacity, unless the system refuses any.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        if self.value.len() == self.value.capacity() {
            let rest = self.whole_bytes() - self.value.len();
            // On systems that do not overcommit memory the reservation can fail. Then the buffer grows as it
            // is filled.
            if self.value.try_reserve_exact(rest).is_err() {
                _ = self.value.try_reserve(1);
            }
        }
        &mut self.value
    }

    /// Makes the input for the next call of the parser: the argument first, then the bytes that were before
    /// it.
    pub(super) fn into_input(self) -> (Box<Split>, Vec<u8>) {
        let LargeArgument { mut split, head, mut value, length } = self;
        value.truncate(length);
        value.extend_from_slice(&head);
        split.places.iter_mut().for_each(|place| place.start += length);
        split.places.push(Place { start: 0, length });
        split.progress = Progress { at: value.len(), left: split.progress.left - 1, bulk: None };
        (split, value)
    }
}
