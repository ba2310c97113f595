//! The commands and categories that rules may name.

use seawall_base::text::pattern::{Case, matches};
use seawall_config::acl::SYNTAX;

use crate::command::table::{CommandTable, Row};

const UNKNOWN: &str = "Unknown command or category name in ACL";

/// Patterns of what Redis, its bundled modules or Valkey have, and Seawall may not. Modules differ by version.
const ABSENT: &str = "client|capa client|import-source cluster|cancelslotmigrations \
    cluster|getslotmigrations cluster|migrateslots cluster|migration clusterscan \
    himport himport|* \
    bf.* cf.* cms.* ft.* json.* tdigest.* topk.* ts.* @search";

/// Whether this is a command or category that only other servers have. Files may name it, without effect.
pub fn is_absent(name: &[u8]) -> bool {
    ABSENT.split(' ').any(|pattern| matches(pattern.as_bytes(), name, Case::Ignored))
}

impl CommandTable {
    /// Checks a rule that begins with `+` or `-`, in lower case. As in Redis, rules use the names from before
    /// `rename-command`.
    pub fn check_rule(&self, rule: &[u8]) -> Result<(), &'static str> {
        let name = &rule[1..];
        if name.strip_prefix(b"@").and_then(|name| self.category(name)).is_some()
            || self.declared(name).is_some()
            || is_absent(name)
        {
            return Ok(());
        }
        let bar = name.iter().rposition(|byte| *byte == b'|').filter(|_| rule[0] == b'+').ok_or(UNKNOWN)?;
        match self.declared(&name[..bar]).ok_or(UNKNOWN)?.command {
            command if command.name.contains('|') => {
                Err("Allowing first-arg of a subcommand is not supported")
            }
            _ if bar + 1 == name.len() => Err(SYNTAX),
            command if command.subcommands.is_empty() => Ok(()),
            _ => Err(UNKNOWN),
        }
    }

    fn declared(&self, name: &[u8]) -> Option<&Row> {
        self.rows().iter().find(|row| row.command.name.as_bytes().eq_ignore_ascii_case(name))
    }
}
