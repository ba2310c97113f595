//! Which bits SETBIT and BITFIELD clear. One BITFIELD can set and clear the same bit, so its result does not tell.

use std::collections::BTreeMap;

use super::commands::{Command, is};
use super::element::parse;

/// Whether all writes of a command have a width of one bit.
pub(super) fn are_single(command: Command<'_>) -> bool {
    let is_wide = |it: &[&[u8]]| (is(it[0], "set") || is(it[0], "incrby")) && it[1].get(1..) != Some(b"1");
    command.name == "setbit" || command.name == "bitfield" && !command.words[2..].windows(2).any(is_wide)
}

/// How often such a command has cleared each bit, by its offset. The string was `old`, and is `new`.
pub(super) fn cleared(command: Command<'_>, old: &[u8], new: &[u8]) -> BTreeMap<usize, u32> {
    let bit = |bytes: &[u8], at: usize| bytes.get(at / 8).is_some_and(|byte| byte << (at % 8) & 0x80 != 0);
    let mut values = BTreeMap::<usize, Vec<bool>>::new();
    for (at, value) in steps(command) {
        values.entry(at).or_insert_with(|| vec![bit(old, at)]).extend(value);
    }
    let count = |(at, mut values): (usize, Vec<bool>)| {
        values.push(bit(new, at));
        (at, values.windows(2).filter(|it| *it == [true, false]).count() as u32)
    };
    values.into_iter().map(count).filter(|(_, count)| *count > 0).collect()
}

/// The bits that a command writes, each with the values that its request and its reply show, in their order.
fn steps(command: Command<'_>) -> Vec<(usize, Vec<bool>)> {
    let (words, offset) = (command.words, |word: &[u8]| parse(word.strip_prefix(b"#").unwrap_or(word)));
    let starts = (2..words.len()).filter(|at| ["get", "set", "incrby"].iter().any(|it| is(words[*at], it)));
    let step = |(at, reply): (usize, &Vec<u8>)| {
        let replied = parse::<i64>(reply).filter(|_| !is(words[at], "get"))? != 0;
        // Other values overflow, with a result that depends on an option.
        let one: &[u8] = if is(words[at + 1], "u1") { b"1" } else { b"-1" };
        let set =
            (is(words[at], "set") && [b"0", one].contains(&words[at + 3])).then(|| words[at + 3] == one);
        Some((offset(words[at + 2])?, [replied].into_iter().chain(set).collect()))
    };
    match command.name {
        "setbit" => Vec::from_iter(offset(words[2]).map(|at| (at, Vec::new()))),
        _ => starts.zip(command.reply).filter_map(step).collect(),
    }
}
