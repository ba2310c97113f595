//! A run that differs from its seed's: it leaves out some faults and requests, or *branches* at some moments.
//!
//! A *part* is one fault, one action or one round of a client. The parts of each kind are numbered from 0. At a branch
//! a salt is mixed into all random streams. A seed and a variation repeat a run exactly.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;

use crate::environment::NodeId;
use crate::world::World;

/// The kinds of parts that are rounds of a client begin with this.
#[doc(hidden)]
pub const ROUNDS: &str = "rounds-of-";

/// What only some runs have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Feature {
    Triggers,
    Users,
    Audit,
}

impl Feature {
    pub const ALL: [Feature; 3] = [Feature::Triggers, Feature::Users, Feature::Audit];

    pub fn name(self) -> &'static str {
        ["triggers", "users", "audit"][self as usize]
    }
}

/// As a text it is a list with commas: `crash:2..4` or `crash:2..` leaves parts out, and `1500ms:7` branches.
/// `flex:yes` and `flex:no` decide whether servers get cold values, and `tight:yes` and `tight:no` whether their limits bind.
/// `triggers:`, `users:` and `audit:` decide about triggers, shared users and the audit log, and `modules:` about mock modules.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Variation {
    #[doc(hidden)]
    pub left_out: Vec<(String, Range<u64>)>,
    /// Times in rising order, each with its salt.
    #[doc(hidden)]
    pub branches: Vec<(Duration, u64)>,
    #[doc(hidden)]
    pub has_flex: Option<bool>,
    #[doc(hidden)]
    pub is_tight: Option<bool>,
    #[doc(hidden)]
    pub has_modules: Option<bool>,
    #[doc(hidden)]
    pub features: [Option<bool>; Feature::ALL.len()],
    /// A search gives the run up at this time. That is no part of the text.
    #[doc(hidden)]
    pub time_limit: Option<Duration>,
}

/// What a varied run has had.
#[derive(Clone, Debug, Default)]
pub struct Course {
    /// The number of parts of each kind, with those that were left out.
    pub(crate) parts: BTreeMap<String, u64>,
    /// The parts that have taken place, in order: kind, number and time.
    #[doc(hidden)]
    pub taken: Vec<(String, u64, Duration)>,
    /// When a server first met each point in each state.
    #[doc(hidden)]
    pub firsts: BTreeMap<(&'static str, u8), Duration>,
    states: BTreeMap<NodeId, u8>,
    has_healed: bool,
}

thread_local! {
    /// A run takes it to its own thread, and brings it back.
    pub(crate) static CURRENT: RefCell<Option<(Variation, Course)>> = const { RefCell::new(None) };
}

impl Variation {
    /// Applies to all simulations that `run` starts. Returns the course of the last.
    pub fn apply<T>(&self, run: impl FnOnce() -> T) -> (T, Course) {
        let before = CURRENT.replace(Some((self.clone(), Course::default())));
        (run(), CURRENT.replace(before).unwrap_or_default().1)
    }

    /// The one that applies on this thread.
    #[doc(hidden)]
    pub fn current() -> Option<Variation> {
        CURRENT.with_borrow(|current| current.as_ref().map(|(variation, _)| variation.clone()))
    }

    /// The same run until this time, and another one from then on.
    #[doc(hidden)]
    pub fn branched(&self, at: Duration, salt: u64) -> Variation {
        let at = Duration::from_millis(at.as_millis() as u64);
        let earlier = self.branches.iter().copied().filter(|(other, _)| *other <= at);
        Variation { branches: earlier.chain([(at, salt)]).collect(), ..self.clone() }
    }

    pub(crate) fn leaves_out(&self, kind: &str, number: u64) -> bool {
        self.left_out.iter().any(|(other, numbers)| other == kind && numbers.contains(&number))
    }
}

/// Adds `modules:yes` for all simulations that `run` starts.
#[doc(hidden)]
pub fn with_modules<T>(run: impl FnOnce() -> T) -> T {
    let (result, course) =
        Variation { has_modules: Some(true), ..Variation::current().unwrap_or_default() }.apply(run);
    on_course(|_, outer| *outer = course);
    result
}

fn on_course<T>(action: impl FnOnce(&Variation, &mut Course) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| current.as_mut().map(|(variation, course)| action(variation, course)))
}

/// Whether the next part of this kind takes place.
#[doc(hidden)]
pub fn takes_place<K: AsRef<str>>(kind: impl FnOnce() -> K) -> bool {
    let is_left_out = |variation: &Variation, course: &mut Course| {
        let kind = kind().as_ref().to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric(), "-");
        let count = course.parts.entry(kind.clone()).or_default();
        *count += 1;
        let is_left_out = variation.leaves_out(&kind, *count - 1);
        let now = World::moment().map_or(Duration::ZERO, |(now, _)| now);
        course.taken.extend((!is_left_out).then_some((kind, *count - 1, now)));
        is_left_out
    };
    on_course(|variation, course| !course.has_healed && is_left_out(variation, course)) != Some(true)
}

/// Whether the next round of the client whose code runs takes place.
#[doc(hidden)]
pub fn keeps_round() -> bool {
    takes_place(|| {
        let world = World::current();
        world.on_env(|env| format!("{ROUNDS}{}", env.node(world.life().node).name))
    })
}

/// The faults are over. All clients have to work from now on.
#[doc(hidden)]
pub fn note_healed() {
    on_course(|_, course| course.has_healed = true);
}

/// Whether the faults of a varied run are over.
pub(crate) fn has_healed() -> bool {
    on_course(|_, course| course.has_healed) == Some(true)
}

/// Notes a few bits that sum up a server's state.
pub(crate) fn note_state(node: NodeId, state: u8) {
    on_course(|_, course| course.states.insert(node, state));
}

pub(crate) fn note_point(name: &'static str, node: NodeId, now: Duration) {
    on_course(|_, it| *it.firsts.entry((name, it.states.get(&node).copied().unwrap_or(0))).or_insert(now));
}

impl fmt::Display for Variation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = self.left_out.iter().map(|(kind, numbers)| match numbers.end {
            u64::MAX => format!("{kind}:{}..", numbers.start),
            _ => format!("{kind}:{numbers:?}"),
        });
        let branches = self.branches.iter().map(|(at, salt)| format!("{}ms:{salt}", at.as_millis()));
        let switch = |(name, is_on): (&str, Option<bool>)| {
            Some(format!("{name}:{}", if is_on? { "yes" } else { "no" }))
        };
        let features = Feature::ALL.map(Feature::name).into_iter().zip(self.features);
        let switches = [("flex", self.has_flex), ("tight", self.is_tight), ("modules", self.has_modules)]
            .into_iter()
            .chain(features)
            .filter_map(switch);
        f.write_str(&parts.chain(branches).chain(switches).collect::<Vec<_>>().join(","))
    }
}

impl FromStr for Variation {
    type Err = String;

    fn from_str(text: &str) -> Result<Variation, String> {
        let mut variation = Variation::default();
        for item in text.split(',').filter(|item| !item.is_empty()) {
            variation.add(item).ok_or(format!(
                "'{item}' is neither KIND:A..B nor TIMEms:SALT, nor flex:, tight:, modules:, triggers:, users: or audit: with yes or no"
            ))?;
        }
        variation.branches.sort_by_key(|(at, _)| *at);
        Ok(variation)
    }
}

impl Variation {
    fn add(&mut self, item: &str) -> Option<()> {
        let (name, value) = item.split_once(':')?;
        match value.split_once("..") {
            Some((first, "")) => self.left_out.push((name.into(), first.parse().ok()?..u64::MAX)),
            Some((first, end)) => self.left_out.push((name.into(), first.parse().ok()?..end.parse().ok()?)),
            None if name == "flex" && matches!(value, "yes" | "no") => self.has_flex = Some(value == "yes"),
            None if name == "tight" && matches!(value, "yes" | "no") => self.is_tight = Some(value == "yes"),
            None if name == "modules" && matches!(value, "yes" | "no") => {
                self.has_modules = Some(value == "yes")
            }
            None if matches!(value, "yes" | "no") => {
                self.features[Feature::ALL.iter().position(|it| it.name() == name)?] = Some(value == "yes")
            }
            None => self
                .branches
                .push((Duration::from_millis(name.strip_suffix("ms")?.parse().ok()?), value.parse().ok()?)),
        }
        Some(())
    }
}
