//! The list of a node's databases. With `maxmemory` every command asks for their total size, so that must not take a
//! look at each of them.
//!
//! A database can only change while it is borrowed mutably. So the list remembers which one was borrowed last, and the
//! size of all others.

use std::cell::Cell;
use std::ops::{Deref, DerefMut, Index, IndexMut};

use super::database::Database;

/// Databases by their numbers. There is at least one.
pub struct Databases {
    all: Vec<Database>,
    /// The number of the database that was changed last.
    changing: usize,
    /// The bytes of the others. `None` if any may have changed.
    others_bytes: Cell<Option<usize>>,
}

impl Databases {
    /// Bytes allocated by all databases, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        let changing = self.all[self.changing].memory_bytes();
        let others = self.others_bytes.get().unwrap_or_else(|| self.count_bytes() - changing);
        self.others_bytes.set(Some(others));
        debug_assert_eq!(others + changing, self.count_bytes());
        others + changing
    }

    /// The present number of the database that has this ID in the file of cold values.
    pub(super) fn number_of(&self, id: u32) -> Option<usize> {
        let has_id = |database: &Database| database.tier().is_some_and(|tier| tier.id == id);
        match self.all.get(id as usize).is_some_and(has_id) || seawall_base::injected!("flex-forgets-swapdb")
        {
            true => Some(id as usize),
            false => self.all.iter().position(has_id),
        }
    }

    #[cold]
    fn count_bytes(&self) -> usize {
        self.all.iter().map(Database::memory_bytes).sum()
    }

    #[cold]
    fn turn_to(&mut self, number: usize) {
        let (old, new) = (&self.all[self.changing], &self.all[number]);
        self.others_bytes.update(|others| Some(others? + old.memory_bytes() - new.memory_bytes()));
        self.changing = number;
    }
}

impl Index<usize> for Databases {
    type Output = Database;

    #[inline]
    fn index(&self, number: usize) -> &Database {
        &self.all[number]
    }
}

impl IndexMut<usize> for Databases {
    #[inline]
    fn index_mut(&mut self, number: usize) -> &mut Database {
        if number != self.changing {
            self.turn_to(number);
        }
        &mut self.all[number]
    }
}

impl Deref for Databases {
    type Target = [Database];

    #[inline]
    fn deref(&self) -> &[Database] {
        &self.all
    }
}

impl DerefMut for Databases {
    #[inline]
    fn deref_mut(&mut self) -> &mut [Database] {
        self.others_bytes.set(None);
        &mut self.all
    }
}

impl FromIterator<Database> for Databases {
    fn from_iter<I: IntoIterator<Item = Database>>(all: I) -> Databases {
        Databases { all: all.into_iter().collect(), changing: 0, others_bytes: Cell::new(None) }
    }
}

impl IntoIterator for Databases {
    type Item = Database;
    type IntoIter = std::vec::IntoIter<Database>;

    fn into_iter(self) -> Self::IntoIter {
        self.all.into_iter()
    }
}

impl<'a> IntoIterator for &'a Databases {
    type Item = &'a Database;
    type IntoIter = std::slice::Iter<'a, Database>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a> IntoIterator for &'a mut Databases {
    type Item = &'a mut Database;
    type IntoIter = std::slice::IterMut<'a, Database>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}
