//! The algorithms with which a whole RDB file or a replication link can be compressed.

/// An algorithm. Later ones compress more strongly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Codec {
    /// LZ4.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl Codec {
    /// All algorithms, the weakest first.
    pub const ALL: [Codec; 2] = [Codec::Lz4, Codec::Zstd];

    /// Its name in parameters, in `REPLCONF capa` and in INFO.
    pub fn name(self) -> &'static str {
        match self {
            Codec::Lz4 => "lz4",
            Codec::Zstd => "zstd",
        }
    }

    /// The algorithm with this name, in any case.
    pub fn from_name(name: &[u8]) -> Option<Codec> {
        Codec::ALL.into_iter().find(|it| it.name().as_bytes().eq_ignore_ascii_case(name))
    }
}
