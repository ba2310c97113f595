//! The rules that a user has had, as plain data.

use std::cell::{Cell, RefCell};

use crate::random::Random;

/// The number of prefixes of keys and channels.
pub(super) const AREAS: usize = 2;

/// What a user may do. By default it does not exist.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Grants {
    pub exists: bool,
    pub is_on: bool,
    pub password: u64,
    pub has_lists: bool,
    pub reads: [bool; AREAS],
    pub writes: [bool; AREAS],
    pub hears: [bool; AREAS],
    /// The permissions stand in a selector.
    is_enclosed: bool,
}

impl Grants {
    fn random(random: &mut Random) -> Grants {
        if random.percent(10) {
            return Grants::default();
        }
        let [reads, writes, hears] = [(); 3].map(|()| [(); AREAS].map(|()| random.percent(70)));
        let [is_on, has_lists, is_enclosed] = [90, 85, 30].map(|percent| random.percent(percent));
        Grants {
            exists: true,
            is_on,
            password: random.below(2),
            has_lists,
            reads,
            writes,
            hears,
            is_enclosed,
        }
    }

    fn rules(&self) -> String {
        let mut rules = format!("+@all -@admin {}@list", if self.has_lists { '+' } else { '-' });
        for (sign, areas) in [("%R~", self.reads), ("%W~", self.writes), ("&", self.hears)] {
            rules.extend((0..AREAS).filter(|area| areas[*area]).map(|area| format!(" {sign}{area}:*")));
        }
        let rules = if self.is_enclosed { format!("({rules})") } else { rules };
        format!("reset {} >{} {rules}", if self.is_on { "on" } else { "off" }, self.password)
    }
}

/// All rules that have been sent for one user, in order.
pub(super) struct Versions {
    pub name: String,
    all: RefCell<Vec<Grants>>,
    /// The last version that the server has confirmed.
    pub confirmed: Cell<usize>,
}

impl Versions {
    pub fn new(number: usize) -> Versions {
        Versions {
            name: format!("user{number}"),
            all: vec![Grants::default()].into(),
            confirmed: Cell::new(0),
        }
    }

    /// Adds a version, and returns the request that sets it.
    pub fn begin_change(&self, random: &mut Random) -> String {
        let (name, grants) = (&self.name, Grants::random(random));
        self.all.borrow_mut().push(grants);
        if grants.exists {
            format!("ACL SETUSER {name} {}", grants.rules())
        } else {
            format!("ACL DELUSER {name}")
        }
    }

    pub fn end_change(&self) {
        self.confirmed.set(self.all.borrow().len() - 1);
    }

    /// The last version as a line of an ACL file.
    pub fn line(&self) -> Option<String> {
        self.all
            .borrow()
            .last()
            .filter(|last| last.exists)
            .map(|last| format!("user {} {}\n", self.name, last.rules()))
    }

    /// The versions that may have been in force since this one was the last confirmed.
    pub fn since(&self, first: usize) -> Vec<Grants> {
        self.all.borrow()[first..].to_vec()
    }
}
