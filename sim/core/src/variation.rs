//! A run that differs from its seed's: it leaves out some faults and requests, or *branches* at some moments.
//!
//! A *part* is one fault, one action or one round of a client. The parts of each kind are numbered from 0. At a branch
//! a salt is mixed into all random streams. An *ending* is a branch at a named point, at which the clients are held and
//! one or two last faults strike. A seed and a variation repeat a run exactly.

use std::cell::{Cell, RefCell};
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
    Feed,
}

impl Feature {
    pub const ALL: [Feature; 4] = [Feature::Triggers, Feature::Users, Feature::Audit, Feature::Feed];

    pub fn name(self) -> &'static str {
        ["triggers", "users", "audit", "feed"][self as usize]
    }
}

/// As a text it is a list with commas: `crash:2..4` or `crash:2..` leaves parts out, and `1500ms:7` branches.
/// `ending:812/5` plays the ending 5 when servers meet their 812th point.
/// `flex:yes` and `flex:no` decide whether servers get cold values, and `tight:yes` and `tight:no` whether their limits bind.
/// `triggers:`, `users:`, `audit:` and `feed:` decide about triggers, shared users, the audit log and the change feed, and
/// `modules:` about mock modules.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Variation {
    #[doc(hidden)]
    pub left_out: Vec<(String, Range<u64>)>,
    /// Times in rising order, each with its salt.
    #[doc(hidden)]
    pub branches: Vec<(Duration, u64)>,
    /// How many points have been met at its beginning, and its number.
    #[doc(hidden)]
    pub ending: Option<(u64, u64)>,
    #[doc(hidden)]
    pub has_flex: Option<bool>,
    #[doc(hidden)]
    pub has_compression: Option<bool>,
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
    /// For each point and each state in which a server has met it: how many points had been met with the first time.
    #[doc(hidden)]
    pub firsts: BTreeMap<(&'static str, u8), u64>,
    states: BTreeMap<NodeId, u8>,
    points: u64,
    has_healed: bool,
    /// Whether its ending has begun, and whether that is under way.
    has_ended: bool,
    is_ending: bool,
}

thread_local! {
    /// A run takes it to its own thread, and brings it back.
    pub(crate) static CURRENT: RefCell<Option<(Variation, Course)>> = const { RefCell::new(None) };
    static IS_WITHIN_ENDING: Cell<bool> = const { Cell::new(false) };
    static HOLDS: Cell<u32> = const { Cell::new(0) };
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
    let is_left_out = |variation: &Variation, course: &mut Course| match course.is_ending {
        true if !is_within_ending() => true,
        _ => !course.has_healed && course.leaves_out_next(variation, kind().as_ref()),
    };
    on_course(is_left_out) != Some(true)
}

/// Whether a phase takes place that follows the faults.
pub(crate) fn has_ending_phase(kind: &str) -> bool {
    on_course(|variation, course| course.leaves_out_next(variation, kind)) != Some(true)
}

impl Course {
    /// Counts a part.
    fn leaves_out_next(&mut self, variation: &Variation, kind: &str) -> bool {
        let kind = kind.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric(), "-");
        let count = self.parts.entry(kind.clone()).or_default();
        *count += 1;
        let is_left_out = variation.leaves_out(&kind, *count - 1);
        let now = World::moment().map_or(Duration::ZERO, |(now, _)| now);
        self.taken.extend((!is_left_out).then_some((kind, *count - 1, now)));
        is_left_out
    }
}

/// Whether the next round of the client whose code runs takes place.
#[doc(hidden)]
pub fn keeps_round() -> bool {
    let kind = || {
        let world = World::current();
        world.on_env(|env| format!("{ROUNDS}{}", env.node(world.life().node).name))
    };
    HOLDS.get() == 0 && takes_place(kind)
}

/// While one of these exists, the clients of the run begin no round. Their connections stay.
#[doc(hidden)]
pub struct HeldClients(());

impl HeldClients {
    #[allow(clippy::new_without_default, reason = "it has an effect on the run")]
    pub fn new() -> HeldClients {
        HOLDS.set(HOLDS.get() + 1);
        HeldClients(())
    }
}

impl Drop for HeldClients {
    fn drop(&mut self) {
        HOLDS.set(HOLDS.get() - 1);
    }
}

/// True for the first who asks at the point of the variation's ending. No other fault takes place until that has been
/// played with [`as_ending`].
pub(crate) fn begin_ending() -> bool {
    let begin = |variation: &Variation, course: &mut Course| {
        let begins = !course.has_ended && variation.ending.is_some_and(|(point, _)| point == course.points);
        (course.has_ended, course.is_ending) = (course.has_ended || begins, course.is_ending || begins);
        begins
    };
    on_course(begin) == Some(true)
}

/// Why the last run has not played the ending of its variation, if it has one.
#[doc(hidden)]
pub fn missed_ending() -> Option<String> {
    let is_missed = |it: &Variation, course: &Course| {
        it.ending.is_some_and(|(point, _)| !(1..=course.points).contains(&point))
    };
    let text =
        |points| format!("the ending of --vary has not begun: servers have met points only {points} times");
    on_course(|variation, course| is_missed(variation, course).then(|| text(course.points)))?
}

pub(crate) fn ending_number() -> u64 {
    on_course(|variation, _| variation.ending).flatten().map_or(0, |(_, number)| number)
}

/// Plays the faults of an ending.
pub(crate) async fn as_ending(faults: impl Future<Output = ()>) {
    let mut faults = std::pin::pin!(faults);
    let poll = |cx: &mut std::task::Context<'_>| {
        IS_WITHIN_ENDING.set(true);
        let outcome = faults.as_mut().poll(cx);
        IS_WITHIN_ENDING.set(false);
        outcome
    };
    std::future::poll_fn(poll).await;
    on_course(|_, course| course.is_ending = false);
}

pub(crate) fn is_within_ending() -> bool {
    IS_WITHIN_ENDING.get()
}

/// Whether an ending has taken the place of the rest of the faults.
#[doc(hidden)]
pub fn has_ended() -> bool {
    on_course(|_, course| course.has_ended) == Some(true)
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

/// An ending also is a branch, so it gives another run where no injector plays it.
pub(crate) fn note_point(name: &'static str, node: NodeId) {
    on_course(|variation, course| {
        course.points += 1;
        course.firsts.entry((name, course.states.get(&node).copied().unwrap_or(0))).or_insert(course.points);
        let ending = variation.ending.filter(|(point, _)| *point == course.points);
        ending.into_iter().for_each(|(_, number)| crate::random::add_salt(number));
    });
}

impl fmt::Display for Variation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = self.left_out.iter().map(|(kind, numbers)| match numbers.end {
            u64::MAX => format!("{kind}:{}..", numbers.start),
            _ => format!("{kind}:{numbers:?}"),
        });
        let branches = self.branches.iter().map(|(at, salt)| format!("{}ms:{salt}", at.as_millis()));
        let ending = self.ending.map(|(point, number)| format!("ending:{point}/{number}"));
        let switch = |(name, is_on): (&str, Option<bool>)| {
            Some(format!("{name}:{}", if is_on? { "yes" } else { "no" }))
        };
        let features = Feature::ALL.map(Feature::name).into_iter().zip(self.features);
        let switches = [
            ("flex", self.has_flex),
            ("compression", self.has_compression),
            ("tight", self.is_tight),
            ("modules", self.has_modules),
        ]
        .into_iter()
        .chain(features)
        .filter_map(switch);
        f.write_str(&parts.chain(branches).chain(ending).chain(switches).collect::<Vec<_>>().join(","))
    }
}

impl FromStr for Variation {
    type Err = String;

    fn from_str(text: &str) -> Result<Variation, String> {
        let mut variation = Variation::default();
        for item in text.split(',').filter(|item| !item.is_empty()) {
            variation.add(item).ok_or(format!(
                "'{item}' is neither KIND:A..B, TIMEms:SALT nor ending:POINT/NUMBER, nor flex:, compression:, tight:, modules:, triggers:, users:, audit: or feed: with yes or no"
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
            None if name == "ending" && self.ending.is_none() => {
                let (point, number) = value.split_once('/')?;
                self.ending = Some((point.parse().ok()?, number.parse().ok()?))
            }
            None if name == "flex" && matches!(value, "yes" | "no") => self.has_flex = Some(value == "yes"),
            None if name == "compression" && matches!(value, "yes" | "no") => {
                self.has_compression = Some(value == "yes")
            }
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
