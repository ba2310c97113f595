//! Reads the commands of a base and its increments without applying them: their times, and where they must end.

use seawall_base::protocol::Request;
use seawall_base::text::number::parse_i64;
use seawall_commands::logged::{Candidates, Likeness, Sent};
use seawall_data::persistence::aof::{AtomicBatch, Torn};
use seawall_data::persistence::rdb::{COMMAND, Part};
use seawall_engine::stored::Kind;

use super::input::{ENOUGH, Input, MORE, Wanted};
use super::moves::{Event, Moves};
use crate::indexes::files::is_idle_ping;
use crate::storage::terminal::Progress;

/// Which state is to be restored.
pub enum Goal {
    /// The latest.
    End,
    /// That at the end of this second, in Unix time.
    Until(i64),
    /// That before the last atomic batch with a command of this name, which has all of these arguments.
    BeforeLast(Sent),
}

/// The beginning of an atomic batch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The index of its file.
    pub input: usize,
    pub position: u64,
    /// When it was written, in Unix seconds, if the file has timestamps.
    pub seconds: Option<i64>,
}

/// What was found. Times are Unix seconds.
#[derive(Clone, Default)]
pub struct Survey {
    /// The moment of the base.
    pub base_time: Option<i64>,
    /// The first and the last timestamp of a write.
    pub first_time: Option<i64>,
    pub last_time: Option<i64>,
    /// Whether writes without a timestamp come before the first with one.
    pub begins_untimed: bool,
    pub first_write: Option<Place>,
    pub last_write: Option<Place>,
    /// The time of the last write that is applied, or of the command of [`Goal::BeforeLast`].
    pub state_time: Option<i64>,
    /// The first batch that must not be applied.
    pub cut: Option<Place>,
    /// How many batches have the command of [`Goal::BeforeLast`].
    pub matches: u64,
    /// The times of those that have one.
    pub match_times: Vec<i64>,
    /// The last of those batches but one.
    pub earlier_match: Option<Place>,
    pub candidates: Candidates,
    /// Whether the files have metadata or records of an active-active region.
    pub is_region: bool,
    /// Whether Valkey 9 or later has written the base.
    pub is_from_valkey: bool,
    /// Whether the base has commands between its keys.
    pub has_inline_commands: bool,
    /// The incomplete end of the last file.
    pub torn: Option<Torn>,
    /// The records of slot migrations. Those of the base have no place.
    pub events: Vec<(Option<Place>, Event)>,
}

impl Survey {
    /// Reads all commands.
    pub fn of(inputs: &[Input], goal: &Goal, progress: &Progress) -> Result<Survey, String> {
        Survey::read(inputs, progress, |survey, place, batch| {
            survey.look_for(goal, place, batch);
            MORE
        })
    }

    /// Reads only as much as [`Survey::start`] needs.
    pub fn of_start(inputs: &[Input], progress: &Progress) -> Result<Survey, String> {
        Survey::read(inputs, progress, |_, place, _| if place.seconds.is_some() { ENOUGH } else { MORE })
    }

    /// The part of the source in slot migrations, where its commands end.
    pub fn moves(&self) -> Moves {
        let mut moves = Moves::default();
        for (place, event) in &self.events {
            if self.cut.is_none() || *place < self.cut { moves.apply(event) } else { moves.note_later(event) }
        }
        moves
    }

    /// The earliest second whose state is known.
    pub fn start(&self) -> Option<i64> {
        if self.begins_untimed { self.first_time } else { self.base_time.or(self.first_time) }
    }

    pub fn read(
        inputs: &[Input],
        progress: &Progress,
        mut each: impl FnMut(&mut Survey, Place, &AtomicBatch<'_>) -> Wanted,
    ) -> Result<Survey, String> {
        let mut survey = Survey::default();
        for (index, input) in inputs.iter().enumerate() {
            let from = survey.read_head(input, progress)?;
            if input.is_snapshot {
                continue;
            }
            let torn = input.read_commands(from, progress, |batch| {
                let place = Place { input: index, position: batch.start, seconds: batch.seconds };
                survey.note(place, &batch);
                each(&mut survey, place, &batch)
            })?;
            // A file is complete before anything is written to the next.
            match torn {
                Some(torn) if inputs[index + 1..].iter().any(|later| later.bytes > 0) => {
                    return Err(input.damaged(format!("it {torn}")));
                }
                torn => survey.torn = survey.torn.or(torn),
            }
        }
        Ok(survey)
    }

    /// Notes the time of a base. Returns where the writes begin, unless the file is a snapshot.
    fn read_head(&mut self, input: &Input, progress: &Progress) -> Result<u64, String> {
        if input.is_snapshot && !input.has_rdb() {
            input.read_commands(0, progress, |batch| {
                self.base_time = self.base_time.or(batch.seconds);
                self.events.extend(batch.commands().filter_map(Event::of_command).map(|it| (None, it)));
                // The keys begin with their database.
                if batch.commands().any(|it| is_named(it, b"select")) { ENOUGH } else { MORE }
            })?;
        }
        // Valkey can write commands between the keys since 9.2, and nothing before them says so.
        let mut may_have_commands = false;
        input.read_rdb(progress, |part| {
            match part {
                Part::Aux { name, value } if *name == *b"valkey-ver" => {
                    self.is_from_valkey = !matches!(*value, [b'7' | b'8', b'.', ..]);
                    may_have_commands =
                        self.is_from_valkey && !matches!(*value, [b'9', b'.', b'0' | b'1', b'.', ..]);
                }
                Part::Aux { name, .. } if *name == *COMMAND => self.has_inline_commands = true,
                Part::Aux { name, value } if *name == *b"ctime" => self.base_time = parse_i64(&value),
                Part::Aux { .. } if Kind::of_part(&part) == Some(Kind::RegionMetadata) => {
                    self.is_region = true
                }
                Part::Aux { name, value } => {
                    self.events.extend(Event::of_aux(&name, &value).map(|it| (None, it)))
                }
                // A region's metadata can follow the header of the first database.
                Part::Library(_) | Part::Database(_) | Part::Sizes { .. } => {}
                _ if input.is_snapshot && (self.has_inline_commands || !may_have_commands) => return ENOUGH,
                _ => {}
            }
            MORE
        })
    }

    fn note(&mut self, place: Place, batch: &AtomicBatch<'_>) {
        self.events.extend(batch.commands().filter_map(Event::of_command).map(|it| (Some(place), it)));
        if !batch.commands().any(is_write) {
            return;
        }
        self.is_region |= batch.commands().any(|it| is_named(it, b"region"));
        self.last_write = Some(place);
        self.first_write.get_or_insert(place);
        self.begins_untimed |= self.first_time.or(place.seconds).is_none();
        self.first_time = self.first_time.or(place.seconds);
        self.last_time = self.last_time.max(place.seconds);
    }

    fn note_candidate(&mut self, sent: &Sent, batch: &AtomicBatch<'_>) -> Option<Likeness> {
        let all = batch.commands().filter(|it| is_write(*it)).filter_map(|it| Some((sent.likeness(it)?, it)));
        let (likeness, command) = all.max_by_key(|(likeness, _)| *likeness)?;
        self.candidates.add(likeness, batch.seconds, command);
        Some(likeness)
    }

    fn look_for(&mut self, goal: &Goal, place: Place, batch: &AtomicBatch<'_>) {
        match goal {
            Goal::Until(second) if place.seconds > Some(*second) => _ = self.cut.get_or_insert(place),
            Goal::BeforeLast(sent) if self.note_candidate(sent, batch) >= Some(Likeness::Longer) => {
                (self.earlier_match, self.matches) = (self.cut.replace(place), self.matches + 1);
                self.match_times.extend(place.seconds);
                self.state_time = place.seconds;
            }
            _ if self.cut.is_none() => self.state_time = self.last_time,
            _ => {}
        }
    }
}

pub fn is_named(command: Request<'_>, name: &[u8]) -> bool {
    command.name().eq_ignore_ascii_case(name)
}

/// The log of a group begins with SELECT and PING, and has PING for its own purposes.
fn is_write(command: Request<'_>) -> bool {
    !is_named(command, b"select") && !is_idle_ping(command)
}
