//! The values of any serialization format. They refer to each other by index, so a shared or cyclic reference copies nothing.

use super::budget::{Budget, Failure};

pub type Id = usize;
/// A value, perhaps with its key or the name of its field.
pub type Entry = (Option<Id>, Id);

pub enum Item {
    /// A number, a constant or a name, shown without quotes.
    Word(Vec<u8>),
    Text(Vec<u8>),
    Bytes(Vec<u8>),
    Group(Group),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Brackets {
    Square,
    Curly,
    Round,
}

pub struct Group {
    /// Its class.
    pub name: Option<Id>,
    pub brackets: Brackets,
    pub entries: Vec<Entry>,
}

impl Item {
    pub fn word(text: impl ToString) -> Item {
        Item::Word(text.to_string().into_bytes())
    }

    pub fn float(number: impl std::fmt::Debug) -> Item {
        Item::word(format!("{number:?}"))
    }

    pub fn group(name: Option<Id>, brackets: Brackets, entries: Vec<Entry>) -> Item {
        Item::Group(Group { name, brackets, entries })
    }

    /// Empty for a group.
    pub fn bytes(&self) -> &[u8] {
        match self {
            Item::Word(bytes) | Item::Text(bytes) | Item::Bytes(bytes) => bytes,
            Item::Group(_) => &[],
        }
    }
}

/// Each `Id` comes from [`Graph::add`], and so is valid.
#[derive(Default)]
pub struct Graph {
    pub items: Vec<Item>,
}

impl Graph {
    pub fn add(&mut self, item: Item, budget: &mut Budget) -> Result<Id, Failure> {
        budget.spend_values(1).and_then(|()| budget.spend_copied(item.bytes().len()))?;
        self.items.push(item);
        Ok(self.items.len() - 1)
    }

    pub fn group(&mut self, id: Id) -> Result<&mut Group, Failure> {
        if let Item::Group(group) = &mut self.items[id] { Ok(group) } else { Err(Failure::Malformed) }
    }
}

pub fn singles(values: &[Id]) -> Vec<Entry> {
    values.iter().map(|it| (None, *it)).collect()
}

/// From keys and values in turn.
pub fn pairs(values: &[Id]) -> Result<Vec<Entry>, Failure> {
    let (pairs, rest) = values.as_chunks();
    if rest.is_empty() {
        Ok(pairs.iter().map(|[key, value]| (Some(*key), *value)).collect())
    } else {
        Err(Failure::Malformed)
    }
}
