//! Where a command comes from, which decides what it means.
//!
//! A server's version does not always tell that of its JSON module, and may be unknown. So a command has a list of possible
//! origins, and is refused if they disagree about its effect. What Seawall propagates means the same to all of them.

use seawall_engine::replication::following::Writer;
use seawall_engine::{Call, Failure};
use seawall_jsonpath::Dialect;

use super::errors::UNKNOWN_EFFECT;

/// Those of Redis are sorted by age.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// RedisJSON up to 2.8.3 and 2.6.11.
    Stack2024,
    /// RedisJSON 2 until September 2025.
    Stack2025,
    /// RedisJSON from 2.8.14, 2.6.21 and 2.4.17.
    Stack,
    /// Up to 8.2.1.
    Redis8_0,
    Redis8_2,
    /// And 8.6.
    Redis8_4,
    /// And later ones.
    Redis8_8,
    /// Its earlier versions have also passed on commands of Redis, which they applied by rules of their own.
    Seawall,
    Valkey,
    Client,
}

impl Origin {
    pub fn dialect(self) -> Dialect {
        match self {
            Origin::Stack2024 | Origin::Stack2025 | Origin::Redis8_0 => Dialect::Redis8_0,
            Origin::Stack | Origin::Redis8_2 | Origin::Redis8_4 => Dialect::Redis8_6,
            Origin::Redis8_8 => Dialect::Redis,
            Origin::Seawall => Dialect::Seawall,
            Origin::Valkey => Dialect::Valkey,
            Origin::Client => Dialect::Standard,
        }
    }

    pub fn is_like_redis(self) -> bool {
        self <= Origin::Seawall
    }

    /// Its JSON.DEL keeps a document that it empties.
    pub fn keeps_empty_documents(self) -> bool {
        self <= Origin::Stack || self == Origin::Valkey
    }
}

/// The possible origins of a command. There is at least one.
#[derive(Clone, Copy)]
pub struct Origins(&'static [Origin]);

impl Origins {
    #[inline]
    pub fn of(call: &Call<'_>) -> Origins {
        call.writer().map_or(Origins(&[Origin::Client]), Origins::of_writer)
    }

    /// A Redis is taken to have the module that was shipped with it.
    fn of_writer(writer: Writer) -> Origins {
        use Origin::{Redis8_0, Redis8_2, Redis8_4, Redis8_8, Seawall, Stack, Stack2024, Stack2025, Valkey};
        Origins(match writer {
            Writer::Seawall => &[Seawall],
            Writer::Valkey => &[Valkey],
            Writer::Redis([7, 2, ..=9] | [7, 4, ..=4]) => &[Stack2025, Stack2024],
            Writer::Redis([..=7, _, _]) => &[Stack, Stack2025, Stack2024],
            Writer::Redis([8, 0, ..=3] | [8, 1, _] | [8, 2, ..=1]) => &[Redis8_0],
            Writer::Redis([8, 0, _]) => &[Redis8_2, Redis8_0],
            Writer::Redis([8, 2, _]) => &[Redis8_2],
            Writer::Redis([8, 3..=6, _]) => &[Redis8_4],
            Writer::Redis([8, 7, _]) => &[Redis8_8, Redis8_4],
            Writer::Redis([..255, _, _]) => &[Redis8_8],
            // A build from the branch of development says 255.255.255.
            Writer::Redis(_) | Writer::Unknown => &[Redis8_8, Redis8_4, Stack2025, Stack2024, Valkey],
        })
    }

    /// The one by whose rules the arguments are read.
    pub fn first(self) -> Origin {
        self.0[0]
    }

    pub fn is(self, origin: Origin) -> bool {
        self.0 == [origin]
    }

    pub fn any(self, test: impl Fn(Origin) -> bool) -> bool {
        self.0.iter().copied().any(test)
    }

    /// The answer that all of them give.
    #[inline]
    pub fn agreed<T: PartialEq>(self, answer: impl Fn(Origin) -> T) -> Result<T, Failure> {
        let first = answer(self.first());
        self.0[1..].iter().all(|it| answer(*it) == first).then_some(first).ok_or(UNKNOWN_EFFECT)
    }
}
