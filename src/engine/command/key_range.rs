//! First key, last key and step: how COMMAND described the keys of a command before there were key
//! specifications.

use crate::command::{Begin, Command, Find, KeySpec};

/// The positions of a command's keys, as far as one range can describe them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct KeyRange {
    /// The argument of the first key. 0 if there is none, or its position is not fixed.
    pub first: i32,
    /// The argument of the last key. A negative number counts from the end.
    pub last: i32,
    /// The distance between keys.
    pub step: i32,
}

impl KeyRange {
    /// The range of a command. A single specification by position is used as it is. Several ones are joined
    /// as long as they follow each other without gaps and have a step of 1.
    pub fn of(command: &Command) -> KeyRange {
        let ranges: Vec<KeyRange> = command.keys.iter().filter_map(KeyRange::of_spec).collect();
        if let ([range], 1) = (ranges.as_slice(), command.keys.len()) {
            return *range;
        }
        let mut joined: Option<KeyRange> = None;
        for range in ranges {
            let follows = joined.is_none_or(|before| before.last == range.first - 1);
            if range.step != 1 || !follows {
                break;
            }
            let first = joined.map_or(range.first, |before| before.first);
            joined = Some(KeyRange { first, ..range });
        }
        joined.unwrap_or_default()
    }

    fn of_spec(spec: &KeySpec) -> Option<KeyRange> {
        match (spec.begin, spec.find) {
            (Begin::Index(first), Find::Range { last, step, .. }) => {
                Some(KeyRange { first, last: if last >= 0 { first + last } else { last }, step })
            }
            _ => None,
        }
    }
}
