//! What a look at the first bytes tells, and what decoding has given.

#[derive(Default)]
pub struct Decoded {
    /// The outermost comes first. It is empty if the value has no known format.
    pub formats: Vec<&'static str>,
    /// The last layer that could be read.
    pub content: Option<Vec<u8>>,
    /// Why that is not all.
    pub problem: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Likeness {
    None,
    /// Other data may begin like this, so a value that cannot be read is taken for such.
    Possible,
    Certain,
}
