//! The changes of one user that a note knows, as a version vector.
//!
//! Each run of a server is a *writer*, since a node that has lost a part of its file no longer knows its earlier changes.
//! A writer's *stamps* rise. They are compared only with each other, so clocks decide nothing.

use std::collections::BTreeMap;

use seawall_config::acl::Part;
use siphasher::sip::SipHasher13;

/// Stands for all servers whose notes have no history. Each such note counts as a revocation of every kind.
const OLDER_VERSIONS: u64 = 0;
/// Stands for the writers that were dropped. All stamps up to its own count as known.
const DROPPED: u64 = 1;
/// Beyond this the writer with the lowest stamp is dropped.
const WRITERS_MAX: usize = 256;
const KINDS: usize = Part::ALL.len() + 2;

/// What a revocation has taken away.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// All of a part, except what the note still has.
    Part(Part),
    /// The passwords that the note lists as removed.
    Passwords,
    Deletion,
}

impl Kind {
    fn index(self) -> usize {
        match self {
            Kind::Part(part) => part as usize,
            Kind::Passwords => KINDS - 2,
            Kind::Deletion => KINDS - 1,
        }
    }
}

/// The stamps of a writer's last change, and of its last revocation of each kind. 0 stands for none.
#[derive(Clone, Copy, Default, Debug)]
struct Stamps {
    last: u64,
    revoked: [u64; KINDS],
}

impl Stamps {
    fn raise(&mut self, other: Stamps) {
        self.last = self.last.max(other.last);
        self.revoked.iter_mut().zip(other.revoked).for_each(|(own, theirs)| *own = theirs.max(*own));
    }

    fn parse(text: &str) -> Option<(u64, Stamps)> {
        let numbers = text.split('.').map(parse_number).collect::<Option<Vec<_>>>()?;
        let (&[writer, last], revoked) = numbers.split_first_chunk()?;
        let stamps = Stamps { last, revoked: revoked.try_into().ok()? };
        stamps.revoked.iter().all(|stamp| *stamp <= last).then_some((writer, stamps))
    }

    fn text(self, writer: u64) -> String {
        let number = |it: u64| if it == 0 { String::new() } else { format!("{it:x}") };
        Vec::from_iter([writer, self.last].into_iter().chain(self.revoked).map(number)).join(".")
    }
}

fn parse_number(digits: &str) -> Option<u64> {
    if digits.is_empty() { Some(0) } else { u64::from_str_radix(digits, 16).ok() }
}

/// Reads what [`list_text`] has written.
pub(super) fn parse_list<T: FromIterator<u64>>(text: &str) -> Option<T> {
    text.split_terminator(',').map(parse_number).collect()
}

pub(super) fn list_text<'a>(numbers: impl IntoIterator<Item = &'a u64>) -> String {
    Vec::from_iter(numbers.into_iter().map(|number| format!("{number:x}"))).join(",")
}

#[derive(Clone, Default, Debug)]
pub(super) struct History {
    writers: BTreeMap<u64, Stamps>,
    /// The fingerprints of the last passwords that the user has lost, oldest first.
    pub removed: Vec<u64>,
}

impl History {
    /// Makes a random number the ID of a writer.
    pub fn writer_from(random: u64) -> u64 {
        (random >> 1) | 2
    }

    /// That of a note which has none.
    pub fn of_older_version(stamp: u64) -> History {
        let stamps = Stamps { last: stamp, revoked: [stamp; KINDS] };
        History { writers: [(OLDER_VERSIONS, stamps)].into(), removed: Vec::new() }
    }

    pub fn parse(text: &str) -> Option<History> {
        let (writers, removed) = text.split_once(';')?;
        let writers = writers.split(',').map(Stamps::parse).collect::<Option<_>>()?;
        Some(History { writers, removed: parse_list(removed)? })
    }

    pub fn text(&self) -> String {
        let writers = Vec::from_iter(self.writers.iter().map(|(writer, stamps)| stamps.text(*writer)));
        format!("{};{}", writers.join(","), list_text(&self.removed))
    }

    fn last_of(&self, writer: u64) -> u64 {
        self.writers.get(&writer).map_or(0, |stamps| stamps.last)
    }

    /// The highest of all stamps.
    pub fn last(&self) -> u64 {
        self.writers.values().map(|stamps| stamps.last).max().unwrap_or(0)
    }

    fn knows(&self, writer: u64, stamp: u64) -> bool {
        stamp <= self.last_of(writer) || writer != OLDER_VERSIONS && stamp <= self.last_of(DROPPED)
    }

    pub fn knows_all_of(&self, other: &History) -> bool {
        other.writers.iter().all(|(writer, stamps)| self.knows(*writer, stamps.last))
    }

    /// Whether the other has a revocation of this kind that is not known here.
    pub fn lacks(&self, kind: Kind, other: &History) -> bool {
        other.writers.iter().any(|(writer, stamps)| !self.knows(*writer, stamps.revoked[kind.index()]))
    }

    /// A fingerprint of the revocations of a part that are known here. `None` if there are none.
    pub fn revocations_of(&self, part: Part) -> Option<u64> {
        let stamps = self.writers.iter().map(|(writer, it)| [*writer, it.revoked[Kind::Part(part).index()]]);
        let bytes =
            Vec::from_iter(stamps.filter(|[_, stamp]| *stamp > 0).flatten().flat_map(u64::to_le_bytes));
        (!bytes.is_empty()).then(|| SipHasher13::new_with_keys(part as u64, 1).hash(&bytes))
    }

    /// Adds a change, whose stamp must be above [`History::last`].
    pub fn add(&mut self, writer: u64, stamp: u64, revoked: &[Kind]) {
        let stamps = self.writers.entry(writer).or_default();
        stamps.last = stamp;
        revoked.iter().for_each(|kind| stamps.revoked[kind.index()] = stamp);
        self.drop_oldest();
    }

    pub fn join(&mut self, other: &History) {
        other
            .writers
            .iter()
            .for_each(|(writer, stamps)| self.writers.entry(*writer).or_default().raise(*stamps));
        other.removed.iter().for_each(|password| self.note_removed(*password));
        self.drop_oldest();
    }

    pub fn note_removed(&mut self, password: u64) {
        self.removed.retain(|it| *it != password);
        self.removed.push(password);
    }

    /// The revocations of a dropped writer stay, and still win against notes that are older.
    fn drop_oldest(&mut self) {
        while self.writers.len() > WRITERS_MAX {
            let oldest = self.writers.range(DROPPED + 1..).min_by_key(|(_, stamps)| stamps.last);
            let Some((&writer, &stamps)) = oldest else { return };
            self.writers.remove(&writer);
            self.writers.entry(DROPPED).or_default().raise(stamps);
        }
    }
}
