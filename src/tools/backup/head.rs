//! What a snapshot has before its keys: shared users and function libraries.

use seawall_config::Config;
use seawall_data::dump::Limits;
use seawall_data::persistence::rdb::{Loader, Part};
use seawall_engine::stored::{Kind, UserNotes};
use seawall_engine::{Engine, Existing, Identity};

use crate::triggers;

/// No note of a user is as large. A larger part of a database is a key, which must not be held in memory a second time.
const PART_BYTES_MAX: usize = 17 << 20;

#[derive(Default)]
pub struct Head {
    /// `None` once the keys have begun.
    loader: Option<Loader>,
    /// The bytes since the last complete part. They count from the first database on, which the notes follow.
    part_bytes: Option<usize>,
    libraries: Vec<Vec<u8>>,
    pub users: UserNotes,
}

impl Head {
    pub fn new(limits: Limits) -> Head {
        Head { loader: Some(Loader::new(limits, u64::MAX, false).with_commands()), ..Head::default() }
    }

    /// Returns whether these bytes have brought the first user. The check of the whole file reports damage.
    pub fn feed(&mut self, chunk: &[u8]) -> bool {
        let Some(mut loader) = self.loader.take() else { return false };
        let before = self.users.count();
        loader.feed(chunk);
        self.part_bytes = self.part_bytes.map(|it| it + chunk.len());
        self.loader = (self.read(&mut loader) && self.part_bytes < Some(PART_BYTES_MAX)).then_some(loader);
        before == 0 && self.users.count() > 0
    }

    /// Returns whether the head may go on.
    fn read(&mut self, loader: &mut Loader) -> bool {
        loop {
            match loader.next() {
                Ok(None) => return true,
                Ok(Some(Part::Entry { .. } | Part::End)) | Err(_) => return false,
                Ok(Some(part)) => self.add(part),
            }
        }
    }

    fn add(&mut self, part: Part<'_>) {
        self.part_bytes = self.part_bytes.and(Some(0));
        match (Kind::of_part(&part), part) {
            (Some(Kind::SharedUsers), Part::Aux { value, .. }) => self.users.apply(&value),
            (Some(Kind::Functions), Part::Library(code)) => self.libraries.push(code.into_owned()),
            (Some(Kind::Keys), Part::Database(_)) => self.part_bytes = Some(0),
            (Some(Kind::SharedUsers | Kind::Functions | Kind::Keys), _) => {}
            // The backup has these as they are, and its description does not count them.
            (Some(Kind::ModuleStates | Kind::RegionMetadata | Kind::Feed | Kind::ProxyTable) | None, _) => {}
        }
    }

    /// Only running a library shows what it registers.
    pub fn trigger_count(&self) -> usize {
        let new_engine = || Engine::new(Config::default(), seawall_commands::table(), Identity::default(), 0);
        let mut engine = None;
        let count = |code: &Vec<u8>| {
            let engine = engine.get_or_insert_with(new_engine);
            engine.load_library(code, Existing::Goes).map_or(0, |name| triggers::count_in(engine, &name))
        };
        self.libraries.iter().map(count).sum()
    }
}
