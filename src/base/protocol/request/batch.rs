//! Parsed requests, as positions of arguments in the input.

use std::ops::Index;

/// The capacity that a batch keeps when it is cleared. A larger one is given back.
const ENTRIES_KEPT_MAX: usize = 16 * 1024;

/// The position of an argument in the bytes that hold it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Place {
    pub(super) start: usize,
    pub(super) length: usize,
}

/// One request of a batch.
#[derive(Clone, Copy, Debug)]
struct Shape {
    /// The arguments of the request are `places[first..end]`.
    first: usize,
    end: usize,
    /// The size of the request as it was sent, in bytes.
    wire_bytes: usize,
    /// The position in the input after the request.
    input_end: usize,
    /// Whether the arguments are in `Batch::unquoted`, not in the input.
    inline: bool,
}

/// Requests that were parsed together, in their order. They are valid only with the input from which they
/// were parsed.
#[derive(Default, Debug)]
pub struct Batch {
    requests: Vec<Shape>,
    pub(super) places: Vec<Place>,
    /// The arguments of inline requests, without quotes and escapes.
    pub(super) unquoted: Vec<u8>,
}

impl Batch {
    /// The number of requests.
    #[inline]
    pub fn len(&self) -> usize {
        self.requests.len()
    }

    /// Whether there are no requests.
    pub fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Removes all requests. Memory of a usual size is kept for the next ones.
    pub fn clear(&mut self) {
        self.requests.clear();
        self.places.clear();
        self.unquoted.clear();
        if self.places.capacity() > ENTRIES_KEPT_MAX {
            self.places.shrink_to(ENTRIES_KEPT_MAX);
        }
        if self.unquoted.capacity() > ENTRIES_KEPT_MAX {
            self.unquoted.shrink_to(ENTRIES_KEPT_MAX);
        }
    }

    /// Keeps only the first requests.
    pub fn truncate(&mut self, requests: usize) {
        self.requests.truncate(requests);
        self.places.truncate(self.requests.last().map_or(0, |last| last.end));
        if self.is_empty() {
            self.unquoted.clear();
        }
    }

    /// The request number `index`. `input` must be the bytes that were parsed.
    ///
    /// # Panics
    /// If there is no such request.
    #[inline]
    pub fn request<'a>(&'a self, index: usize, input: &'a [u8]) -> Request<'a> {
        let shape = &self.requests[index];
        Request {
            places: &self.places[shape.first..shape.end],
            bytes: if shape.inline { &self.unquoted } else { input },
            wire_bytes: shape.wire_bytes,
        }
    }

    /// All requests in their order. `input` must be the bytes that were parsed.
    pub fn iter<'a>(&'a self, input: &'a [u8]) -> impl ExactSizeIterator<Item = Request<'a>> {
        (0..self.len()).map(move |index| self.request(index, input))
    }

    /// The position in the input at which request `index` begins, including blank lines before it.
    pub fn start(&self, index: usize) -> usize {
        index.checked_sub(1).map_or(0, |before| self.end(before))
    }

    /// The position in the input after request `index`.
    #[inline]
    pub fn end(&self, index: usize) -> usize {
        self.requests[index].input_end
    }

    /// Adds an argument by its position in the input. This is for callers that parse requests from other
    /// sources than a client.
    #[inline]
    pub fn push_argument(&mut self, start: usize, length: usize) {
        self.places.push(Place { start, length });
    }

    /// Makes a request of the last `count` arguments that were added, at least one. `span` is the part of the
    /// input that it takes.
    #[inline]
    pub fn push_request(&mut self, count: usize, span: std::ops::Range<usize>) {
        debug_assert!(count > 0, "a request has a name");
        let end = self.places.len();
        let first = end - count;
        let (wire_bytes, input_end) = (span.end - span.start, span.end);
        self.requests.push(Shape { first, end, wire_bytes, input_end, inline: false });
    }

    /// Removes the first `requests`, and moves the positions of the others by `bytes`, which the caller
    /// removes from the front of the input.
    pub fn drop_front(&mut self, requests: usize, bytes: usize) {
        let places = requests.checked_sub(1).map_or(0, |last| self.requests[last].end);
        self.requests.drain(..requests);
        self.places.drain(..places);
        for shape in &mut self.requests {
            shape.first -= places;
            shape.end -= places;
            shape.input_end -= bytes;
        }
        for place in &mut self.places {
            place.start -= bytes;
        }
    }

    /// The argument positions and the end of the first request, if it has an argument that was read into a
    /// separate buffer. The parser cannot parse such an input again.
    pub(super) fn first_with_large(&self, input: &[u8]) -> Option<(&[Place], usize)> {
        let first = self.requests.first()?;
        let has_large = self.request(0, input).has_leading();
        has_large.then(|| (&self.places[first.first..first.end], first.input_end))
    }

    /// Sets the end of request `index`, if it exists.
    #[inline]
    pub(super) fn set_end(&mut self, index: usize, input_end: usize) {
        if let Some(shape) = self.requests.get_mut(index) {
            shape.input_end = input_end;
        }
    }

    /// Makes a request of the arguments from `places[first]` on.
    #[inline]
    pub(super) fn finish(&mut self, first: usize, wire_bytes: usize, inline: bool) {
        self.requests.push(Shape { first, end: self.places.len(), wire_bytes, input_end: 0, inline });
    }
}

/// A request: the command's name and its arguments. There is always a name.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    places: &'a [Place],
    bytes: &'a [u8],
    wire_bytes: usize,
}

impl<'a> Request<'a> {
    /// The number of arguments including the name, so at least 1.
    #[inline]
    #[expect(clippy::len_without_is_empty, reason = "never empty")]
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// The command's name as the client sent it, in upper or lower case.
    #[inline]
    pub fn name(&self) -> &'a [u8] {
        self.arg(0)
    }

    /// The argument at `index`. Argument 0 is the name.
    ///
    /// # Panics
    /// If there is no such argument.
    #[inline]
    pub fn arg(&self, index: usize) -> &'a [u8] {
        slice(self.bytes, self.places[index])
    }

    /// The argument at `index`, or `None` if there are fewer.
    #[inline]
    pub fn get(&self, index: usize) -> Option<&'a [u8]> {
        self.places.get(index).map(|place| slice(self.bytes, *place))
    }

    /// Whether the argument at `index` is at the very start of the input. Only an argument that was read into
    /// a separate buffer is: see [`LargeArgument`](super::LargeArgument).
    #[inline]
    pub fn leads(&self, index: usize) -> bool {
        index > 0 && self.places[index].start == 0
    }

    /// Whether one of the arguments was read into a separate buffer.
    #[inline]
    pub fn has_leading(&self) -> bool {
        (1..self.len()).any(|i| self.leads(i))
    }

    /// All arguments, beginning with the name.
    #[inline]
    pub fn iter(&self) -> Arguments<'a> {
        Arguments { places: self.places.iter(), bytes: self.bytes }
    }

    /// The arguments from `first` on. There may be none.
    #[inline]
    pub fn iter_from(&self, first: usize) -> Arguments<'a> {
        Arguments { places: self.places.get(first..).unwrap_or_default().iter(), bytes: self.bytes }
    }

    /// The size of the request as it was sent, in bytes.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.wire_bytes
    }

    /// Copies the request, so that it outlives the input buffer.
    pub fn to_owned(&self) -> OwnedRequest {
        let mut owned = OwnedRequest::with_capacity(self.len(), self.places.iter().map(|p| p.length).sum());
        self.iter().for_each(|argument| owned.push(argument));
        owned.wire_bytes = self.wire_bytes;
        owned
    }

    /// Copies only the positions of the arguments. The caller must then hand over the input itself with
    /// [`OwnedRequest::fill`].
    pub fn to_be_filled(&self) -> OwnedRequest {
        OwnedRequest { places: self.places.to_vec(), ..OwnedRequest::default() }
    }
}

impl Index<usize> for Request<'_> {
    type Output = [u8];

    #[inline]
    fn index(&self, index: usize) -> &[u8] {
        self.arg(index)
    }
}

impl<'a> IntoIterator for Request<'a> {
    type Item = &'a [u8];
    type IntoIter = Arguments<'a>;

    fn into_iter(self) -> Arguments<'a> {
        self.iter()
    }
}

impl std::fmt::Debug for Request<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_list()
            .entries(self.iter().map(|argument| argument.escape_ascii().to_string()))
            .finish()
    }
}

/// Iterates over arguments.
#[derive(Clone, Debug)]
pub struct Arguments<'a> {
    places: std::slice::Iter<'a, Place>,
    bytes: &'a [u8],
}

impl<'a> Iterator for Arguments<'a> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        self.places.next().map(|place| slice(self.bytes, *place))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.places.size_hint()
    }
}

impl DoubleEndedIterator for Arguments<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.places.next_back().map(|place| slice(self.bytes, *place))
    }
}

impl ExactSizeIterator for Arguments<'_> {}

#[inline]
fn slice(bytes: &[u8], place: Place) -> &[u8] {
    &bytes[place.start..place.start + place.length]
}

/// A request that owns its arguments. It is used for requests that are queued in a transaction, called by a
/// script, or rewritten for propagation.
#[derive(Clone, Default, Debug)]
pub struct OwnedRequest {
    places: Vec<Place>,
    bytes: Vec<u8>,
    wire_bytes: usize,
}

impl OwnedRequest {
    /// Creates a request without arguments, with memory for some.
    pub fn with_capacity(arguments: usize, bytes: usize) -> OwnedRequest {
        OwnedRequest {
            places: Vec::with_capacity(arguments),
            bytes: Vec::with_capacity(bytes),
            wire_bytes: 0,
        }
    }

    /// Appends an argument. The first one is the command's name.
    pub fn push(&mut self, argument: &[u8]) {
        self.places.push(Place { start: self.bytes.len(), length: argument.len() });
        self.bytes.extend_from_slice(argument);
    }

    /// Takes over the input from which the request was parsed. This completes a copy made by
    /// [`Request::to_be_filled`].
    pub fn fill(&mut self, mut input: Vec<u8>) {
        let end = self.places.iter().map(|place| place.start + place.length).max();
        input.truncate(end.unwrap_or(0));
        input.shrink_to_fit();
        self.bytes = input;
    }

    /// The buffer that holds the arguments.
    pub fn buffer(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the buffer that holds the arguments, and drops the rest.
    pub fn into_buffer(self) -> Vec<u8> {
        self.bytes
    }

    /// Removes all arguments but keeps the memory.
    pub fn clear(&mut self) {
        self.places.clear();
        self.bytes.clear();
        self.wire_bytes = 0;
    }

    /// The number of arguments, including the name.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// Whether there are no arguments, not even a name.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// All arguments in their order. There may be none.
    pub fn words(&self) -> Arguments<'_> {
        Arguments { places: self.places.iter(), bytes: &self.bytes }
    }

    /// A view of the request. Its size as it was sent is that of the original, or 0 if it is not a copy.
    ///
    /// # Panics
    /// If there are no arguments.
    pub fn request(&self) -> Request<'_> {
        assert!(!self.places.is_empty(), "a request has a name");
        Request { places: &self.places, bytes: &self.bytes, wire_bytes: self.wire_bytes }
    }

    /// The allocated memory in bytes, without the size of the struct itself.
    pub fn heap_bytes(&self) -> usize {
        self.places.capacity() * size_of::<Place>() + self.bytes.capacity()
    }
}

impl<A: AsRef<[u8]>> FromIterator<A> for OwnedRequest {
    fn from_iter<I: IntoIterator<Item = A>>(arguments: I) -> OwnedRequest {
        let mut owned = OwnedRequest::default();
        arguments.into_iter().for_each(|argument| owned.push(argument.as_ref()));
        owned
    }
}
