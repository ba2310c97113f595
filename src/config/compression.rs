//! The codecs that `rdbcompression` and `repl-compression` choose.

use seawall_base::codec::Codec;

use super::{Config, rows};

impl Config {
    /// The codec with which the RDB file is compressed as a whole, if any.
    #[doc(hidden)]
    pub fn file_codec(&self) -> Option<Codec> {
        Codec::from_name(self.stored_text(rows::find(b"rdbcompression")?.0))
    }

    /// The strongest codec that a replication link may use, if any. The weaker ones are allowed too.
    #[doc(hidden)]
    pub fn link_codec(&self) -> Option<Codec> {
        match self.stored_text(rows::find(b"repl-compression")?.0) {
            b"yes" => Some(Codec::Lz4),
            name => Codec::from_name(name),
        }
    }
}
