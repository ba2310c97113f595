//! Which items a command removes from a list, and where it adds new ones.

use super::edit::Origin;
use super::element::parse;

/// An item before the command, with its number.
type Item<'a> = (usize, &'a [u8]);

/// A command that has changed a list.
pub(super) struct ListCommand<'a> {
    pub name: &'a str,
    pub words: &'a [&'a [u8]],
    pub key: &'a [u8],
    /// The number of values in its reply.
    pub replied: usize,
    pub length_after: usize,
}

impl ListCommand<'_> {
    /// The items afterwards. `None` if the command cannot have run on these.
    pub fn origins(&self, before: &[Item<'_>]) -> Option<Vec<Origin>> {
        let all = Vec::from_iter(before.iter().map(|(number, _)| Origin::Kept(*number)));
        match self.name.trim_start_matches('b') {
            "lpush" | "lpushx" => Some(push(all, true, self.words.len() - 2)),
            "rpush" | "rpushx" => Some(push(all, false, self.words.len() - 2)),
            name @ ("lpop" | "rpop") => {
                pop(all, name == "lpop", self.replied - usize::from(name != self.name))
            }
            "lmpop" => pop(all, self.is(self.after_keys()?, "left"), self.replied - 1),
            "rpoplpush" => self.shift(all, false, true),
            "lmove" | "lmovem" => self.shift(all, self.is(3, "left"), self.is(4, "left")),
            "ltrim" => Some(all.get(self.index(all.len())?..)?.get(..self.length_after)?.to_vec()),
            "lset" => self.set(all, before),
            "linsert" => self.insert(all, before),
            _ => self.remove(before),
        }
    }

    fn shift(&self, all: Vec<Origin>, from_left: bool, to_left: bool) -> Option<Vec<Origin>> {
        let [popped, pushed] = [1, 2].map(|at| if self.words[at] == self.key { self.replied } else { 0 });
        Some(push(pop(all, from_left, popped)?, to_left, pushed))
    }

    fn set(&self, mut all: Vec<Origin>, before: &[Item<'_>]) -> Option<Vec<Origin>> {
        let index = self.index(all.len())?;
        all[index] = Origin::Changed(before.get(index)?.0);
        Some(all)
    }

    fn insert(&self, mut all: Vec<Origin>, before: &[Item<'_>]) -> Option<Vec<Origin>> {
        let pivot = before.iter().position(|(_, value)| *value == self.words[3])?;
        all.insert(pivot + usize::from(self.is(2, "after")), Origin::New);
        Some(all)
    }

    /// LREM.
    fn remove(&self, before: &[Item<'_>]) -> Option<Vec<Origin>> {
        let equal = Vec::from_iter(before.iter().filter(|(_, value)| *value == self.words[3]));
        let spared =
            pop(equal, !self.words[2].starts_with(b"-"), before.len().checked_sub(self.length_after)?)?;
        let kept = before.iter().filter(|item| item.1 != self.words[3] || spared.contains(item));
        Some(kept.map(|(number, _)| Origin::Kept(*number)).collect())
    }

    /// The index that follows the key. A negative one counts from the end.
    fn index(&self, length: usize) -> Option<usize> {
        let index: isize = parse(self.words[2])?;
        Some(usize::try_from(index).unwrap_or(length.saturating_add_signed(index)))
    }

    fn after_keys(&self) -> Option<usize> {
        let at = if self.name == "blmpop" { 2 } else { 1 };
        Some(at + 1 + parse::<usize>(self.words[at])?)
    }

    fn is(&self, at: usize, token: &str) -> bool {
        self.words[at].eq_ignore_ascii_case(token.as_bytes())
    }
}

fn push(all: Vec<Origin>, is_left: bool, count: usize) -> Vec<Origin> {
    let new = vec![Origin::New; count];
    if is_left { [new, all] } else { [all, new] }.concat()
}

fn pop<T>(mut all: Vec<T>, is_left: bool, count: usize) -> Option<Vec<T>> {
    let rest = all.len().checked_sub(count)?;
    all.drain(if is_left { 0..count } else { rest..all.len() });
    Some(all)
}
