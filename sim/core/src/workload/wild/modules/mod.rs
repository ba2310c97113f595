//! The wild client's requests for the types of modules: JSON, sketches, time series, vector sets, arrays, bitmaps,
//! path hashes and search.
//!
//! Their arguments depend on each other and on the value, and one wrong number allocates gigabytes. So they come from
//! templates, and not from COMMAND DOCS.
//!
//! | file | what it has |
//! |---|---|
//! | `families.rs` | the templates of each type |
//! | `template.rs` | their notation |
//! | `placeholders.rs` | the values that a template can name |
//! | `json.rs`, `vectors.rs` | documents and paths; vectors and the settings of their sets |
//! | `search.rs` | the templates and values of search |

mod families;
mod json;
mod placeholders;
pub(super) mod search;
mod template;
mod vectors;

use seawall_base::protocol::client::Value;

use crate::session::Words;
use families::FAMILIES;
pub(super) use template::expand;

/// With this parameter, a region refuses the bit commands that write.
pub(super) const ROARING: &str = "bitmap-default-roaring";

/// The parameters that decide what a new value is like, with values to try. No replica may depend on its own.
#[doc(hidden)]
pub const PARAMETERS: [(&str, &[&str]); 16] = [
    ("bf-error-rate", &["0.01", "0.2"]),
    ("bf-expansion-factor", &["0", "1", "2"]),
    ("bf-initial-size", &["5", "20", "100"]),
    (ROARING, &["no", "yes", "yes"]),
    ("cf-bucket-size", &["1", "2", "4"]),
    ("cf-expansion-factor", &["0", "1", "2"]),
    ("cf-initial-size", &["16", "64"]),
    ("cf-max-expansions", &["2", "32"]),
    ("cf-max-iterations", &["2", "20"]),
    ("ts-chunk-size-bytes", &["48", "128"]),
    ("ts-compaction-policy", &["", "", "max:10m:0", "twa:25m:200m:3m;count:1s:0"]),
    ("ts-duplicate-policy", &["block", "last", "last", "sum"]),
    ("ts-encoding", &["compressed", "uncompressed"]),
    ("ts-ignore-max-time-diff", &["0", "10"]),
    ("ts-ignore-max-val-diff", &["0", "1.5"]),
    ("ts-retention-policy", &["0", "0", "250"]),
];

/// A type, and the requests for it.
pub(super) struct Family {
    /// The name of the type in the client's keys.
    pub kind: &'static str,
    /// These give a key a value that the requests fit.
    pub fills: &'static [&'static str],
    /// One or more for each command.
    requests: &'static [&'static str],
}

/// The family of a type, if it is a module's.
pub(super) fn family(kind: &str) -> Option<&'static Family> {
    FAMILIES.iter().find(|family| family.kind == kind)
}

/// The type of a command, and its templates.
pub(super) fn templates(command: &str) -> Option<(&'static str, Vec<&'static str>)> {
    let is_its = |text: &&str| text.split(' ').next().is_some_and(|name| name.eq_ignore_ascii_case(command));
    let own =
        |family: &Family| (family.kind, family.requests.iter().copied().filter(is_its).collect::<Vec<_>>());
    FAMILIES.iter().map(own).find(|(_, own)| !own.is_empty())
}

/// What the requests of one round have in common.
#[derive(Default)]
pub(super) struct Round {
    /// The last replies of SCANDUMP, each a cursor and its bytes: the header of a filter, and its first layer.
    chunks: [Words; 2],
    /// The time of the newest sample, as milliseconds after the beginning of the round's range.
    newest_ms: i64,
}

impl Round {
    /// Remembers the reply to a SCANDUMP.
    pub fn learn(&mut self, command: &Words, reply: &Value, bytes_max: usize) {
        if command[0].ends_with(b".SCANDUMP")
            && let Some([Value::Integer(cursor @ 1..), Value::Bulk(bytes)]) = reply.as_values()
            && bytes.len() <= bytes_max
        {
            self.chunks[usize::from(*cursor > 1)] = vec![cursor.to_string().into(), bytes.clone()];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_of_a_module_has_a_template() {
        let commands = seawall_commands::GROUPS.iter().copied().flatten();
        let names = commands.filter(|command| command.module.is_some()).map(|command| command.name);
        assert_eq!(names.filter(|name| templates(name).is_none()).collect::<Vec<_>>(), [""; 0]);
    }
}
