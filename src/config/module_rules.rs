//! The features that loaded modules exclude.

use crate::Config;
use crate::error::SetError;

type Exclusion = (&'static str, fn(&Config) -> bool);

/// What cannot be combined with a data type of a module.
const EXCLUDED_BY_TYPES: [Exclusion; 3] = [
    // The parent would reuse the records that the child of a snapshot reads.
    ("enable-flex yes", |it| it.flex().is_some()),
    ("aof-use-rdb-preamble no", |it| !it.aof_use_rdb_preamble),
    // Its slots move only atomically.
    ("cluster-enabled yes in a group", Config::is_strong_cluster),
];

#[doc(hidden)]
impl Config {
    /// Whether modules are loaded at the start, or can be later.
    pub fn may_have_modules(&self) -> bool {
        self.sentinel.is_none()
            && (!self.loadable.lines.is_empty() || self.enable_module_command.allows(true))
    }

    /// Whether this is a member of a group that logs what the module replicates.
    pub fn trusts_module(&self, name: &str) -> bool {
        self.group.is_enabled() && self.group.trusted_modules.iter().any(|it| it.eq_ignore_ascii_case(name))
    }

    /// Why this server cannot have a module.
    pub fn module_conflict(&self, name: &str, has_types: bool) -> Option<String> {
        if self.region.is_enabled() {
            Some(format!(
                "The module {name} is not supported in an active-active region. Remove this line, or 'region'"
            ))
        } else if let Some((line, _)) = EXCLUDED_BY_TYPES.iter().find(|(_, holds)| has_types && holds(self)) {
            Some(format!("The module {name} has a data type, which is not supported with {line}"))
        } else if has_types && self.group.is_enabled() && !self.trusts_module(name) {
            Some(format!(
                "The module {name} has a data type, so the group would keep only what the module replicates. To rely on \
                 that, add 'group-trust-module {name}'"
            ))
        } else {
            None
        }
    }

    /// The other parameters that types exclude are immutable.
    pub(crate) fn check_change_for_modules(&self) -> Result<(), SetError> {
        let conflict = self.loadable.typed.and_then(|name| self.module_conflict(name, true));
        conflict.map_or(Ok(()), |reason| Err(SetError::refused("aof-use-rdb-preamble", reason)))
    }
}
