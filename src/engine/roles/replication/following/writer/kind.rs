//! The kinds of servers whose commands are applied.

/// The server on which a command has run first.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Writer {
    #[default]
    Unknown,
    Seawall,
    Valkey,
    /// With its version.
    Redis([u16; 3]),
}

impl Writer {
    /// The AUX field with a replication ID, a space, and the writer of that stream.
    pub const AUX: &str = "repl-writer";

    pub(crate) fn parse(text: &str) -> Writer {
        let numbers: Option<Vec<u16>> = text.splitn(4, '.').map(|it| it.parse().ok()).collect();
        let other = if text == "valkey" { Writer::Valkey } else { Writer::Unknown };
        numbers.and_then(|it| it.try_into().ok()).map_or(other, Writer::Redis)
    }
}
