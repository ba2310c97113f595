//! Suggestions as the value of a key. In RDB files they are a count, and then the text, score and payload of each, in any
//! order. Strings end with a NUL. Version 0 has no payloads. Version 2 ends each with a number of documents, which
//! only indexes use.

use std::mem::take;
use std::rc::Rc;

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::pages::Page;
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};
use seawall_data::types::{Movable, Moves};

use super::entry::Entry;
use super::list::Suggestions;

static TYPE: ValueType = ValueType::of_module("trietype0");
/// The version that is written, since all releases of RediSearch read it.
const VERSION: u16 = 1;
const VERSION_WITH_COUNTS: u16 = 2;

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| {
        (version <= VERSION_WITH_COUNTS).then(|| Box::new(Builder { version, ..Builder::default() }) as _)
    },
};

#[derive(Debug, Default)]
struct Builder {
    version: u16,
    /// `None` before the count.
    unread: Option<u64>,
    suggestions: Suggestions,
}

impl Builder {
    /// What FT.SUGADD would ignore is left out, as in RediSearch.
    fn read_entry(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let (text, score) = (from.string()?, from.double()?);
        let payload = if self.version > 0 { from.string()? } else { b"\0".into() };
        if self.version == VERSION_WITH_COUNTS {
            from.unsigned()?;
        }
        if let Some(entry) = Entry::new(text.split_last()?.1, score as f32, payload.split_last()?.1) {
            self.suggestions.add(entry, false);
        }
        Some(())
    }
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        loop {
            self.unread = Some(match self.unread {
                None => from.whole(|from| from.unsigned())?,
                Some(0) => return Some(Module::new(take(&mut self.suggestions))),
                Some(count) => from.whole(|from| self.read_entry(from)).map(|()| count - 1)?,
            });
        }
    }
}

impl ModuleValue for Suggestions {
    /// A page, and an entry of it.
    type Progress = (usize, usize);

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        VERSION
    }

    fn len(&self) -> usize {
        self.len
    }

    fn memory_bytes(&self) -> usize {
        Page::memory_bytes(&self.pages)
    }

    fn unshared_bytes(&self) -> usize {
        Page::unshared_bytes(&self.pages)
    }

    fn save(&self, progress: &mut (usize, usize), out: &mut Fields<'_>) -> bool {
        let (page, at) = *progress;
        if (page, at) == (0, 0) {
            out.unsigned(self.len as u64);
        }
        let Some(entries) = self.pages.get(page).map(|it| &it.entries) else { return true };
        out.string(&[entries[at].text(), b"\0"].concat());
        out.double(entries[at].score.into());
        out.string(&[entries[at].payload(), b"\0"].concat());
        *progress = if at + 1 < entries.len() { (page, at + 1) } else { (page + 1, 0) };
        false
    }

    fn dismantle(&mut self, mut allocations: usize) -> bool {
        Rc::get_mut(&mut self.pages).is_none_or(|pages| pages.free_step(&mut allocations))
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}
