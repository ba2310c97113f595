//! The scripts that clients of proxies have used. Some libraries send a script only once on each connection.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// As many scripts of EVAL as a server caches. The oldest goes, and is logged again when it is next used.
const EVALUATED_MAX: usize = 500;

#[derive(Clone, Debug)]
pub(super) struct Script {
    pub text: Rc<[u8]>,
    pub is_loaded: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Scripts {
    all: BTreeMap<Vec<u8>, Script>,
    /// The SHA-1 of those that SCRIPT LOAD has not named, oldest first.
    evaluated: VecDeque<Vec<u8>>,
}

impl Scripts {
    pub fn get(&self, sha: &[u8]) -> Option<&Script> {
        self.all.get(sha)
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn insert(&mut self, sha: &[u8], script: Script) {
        let is_loaded = script.is_loaded;
        if self.all.insert(sha.to_vec(), script).is_some() {
            self.evaluated.retain(|other| other != sha);
        }
        self.evaluated.extend((!is_loaded).then(|| sha.to_vec()));
        if self.evaluated.len() > EVALUATED_MAX {
            self.evaluated.pop_front().map(|oldest| self.all.remove(&oldest));
        }
    }

    /// All scripts, in an order of insertion that gives these scripts again.
    pub fn in_order(&self) -> impl Iterator<Item = (&Vec<u8>, &Script)> {
        let evaluated = self.evaluated.iter().filter_map(|sha| self.all.get_key_value(sha));
        self.all.iter().filter(|(_, script)| script.is_loaded).chain(evaluated)
    }
}
