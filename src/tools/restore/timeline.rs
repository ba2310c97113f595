//! Prints which times a source can reach, and chooses the files and the end for a goal.

use std::ops::RangeInclusive;

use seawall_commands::logged::Sent;

use super::common_moment::{self, End};
use super::data::Data;
use super::input::{Input, MORE};
use super::ownership::Ownership;
use super::source::{Earlier, Kind, Source};
use super::survey::{Goal, Place, Survey};
use super::{gaps, moment, rivals};
use crate::replies::{counted, printable};
use crate::storage::terminal::{Progress, note, print, refuse_unless};

/// The end of the span of the files in use. [`Timeline::last_second`] says how far they reach.
const OPEN: i64 = i64::MAX;

/// The seconds whose state some files give, in Unix time.
type Span = RangeInclusive<i64>;

/// By these the operator accepts another state than the one that was asked for.
#[derive(Clone, Copy, clap::Args)]
pub struct Leeway {
    /// Take what an AOF has of a time after its end or in one of its gaps, or a base without its increments
    #[arg(long)]
    allow_stale: bool,
    /// With --before-last, accept that the shards of a cluster are restored to slightly different moments
    #[arg(long)]
    allow_inexact: bool,
}

/// The files of a state with their index in the history, unless they are the latest, and where their commands end.
type Found = (Option<(usize, Vec<Input>)>, Survey);

pub fn choose(sources: Vec<Source>, goal: &Goal, leeway: Leeway) -> Result<Vec<Data>, String> {
    let all: Vec<Timeline> =
        sources.into_iter().map(|it| Timeline::of(it, goal, leeway)).collect::<Result<_, _>>()?;
    let found = match goal {
        Goal::End => all.iter().map(Timeline::at_end).collect(),
        Goal::Until(second) => all.iter().map(|it| it.at(*second, it.latest.clone())).collect(),
        Goal::BeforeLast(sent) => before_last(&all, sent, goal, leeway),
    }?;
    let is_cluster = all.len() > 1 || all.iter().any(|it| it.source.share.is_some());
    let has_bus = is_cluster && found.iter().all(|(_, survey)| survey.moves().shard.is_none());
    all.into_iter().zip(found).map(|(it, found)| it.into_data(found, goal, has_bus)).collect()
}

fn before_last(all: &[Timeline], sent: &Sent, goal: &Goal, leeway: Leeway) -> Result<Vec<Found>, String> {
    let own: Vec<Found> = all.iter().map(|it| it.find_command(goal)).collect::<Result<_, _>>()?;
    let surveys: Vec<&Survey> = own.iter().map(|(_, survey)| survey).collect();
    check_found(all, &surveys, sent)?;
    let unclear = unclear_text(all, &surveys, sent);
    let ends = match &surveys[..] {
        [_] => vec![End::BeforeOwn],
        _ => common_moment::ends(&surveys, leeway.allow_inexact).ok_or(&unclear)?,
    };
    let chosen = all.iter().zip(own).zip(ends).map(|((timeline, own), end)| match end {
        End::BeforeOwn => {
            // A node that was catching up has given the command a later time than the other shards would.
            if let Some(second) = own.1.state_time.filter(|_| all.len() > 1) {
                timeline.check_current(second.saturating_sub(1).max(own.1.start().unwrap_or(0)))?;
            }
            print_command(sent, &own.1);
            Ok(own)
        }
        End::After(seconds) => timeline.after(&seconds)?.ok_or(unclear.clone()),
    });
    chosen.collect()
}

fn check_found(all: &[Timeline], surveys: &[&Survey], sent: &Sent) -> Result<(), String> {
    if surveys.iter().any(|it| it.cut.is_some()) && !surveys.iter().any(|it| it.candidates.is_unclear()) {
        return Ok(());
    }
    let lines = all.iter().zip(surveys).flat_map(|(it, survey)| {
        survey.candidates.listed().map(|(seconds, words)| {
            let time = seconds.map(|it| format!(", {}", moment::text(it))).unwrap_or_default();
            format!("  {}{time}:{words}\n", it.source.name)
        })
    });
    Err(match String::from_iter(lines) {
        lines if lines.is_empty() => no_command_text(all, sent),
        lines => format!(
            "{} can be logged in another form. These are the last candidates:\n{lines}Name one with --before-last and \
             --as-logged, or the second before it with --until.",
            command_text(sent)
        ),
    })
}

struct Timeline {
    source: Source,
    spans: Vec<Option<Span>>,
    latest: Survey,
    leeway: Leeway,
    progress: Progress,
}

impl Timeline {
    fn of(source: Source, goal: &Goal, leeway: Leeway) -> Result<Timeline, String> {
        if let Some(why) = source.outdated.as_ref().filter(|_| !leeway.allow_stale) {
            return Err(format!("{why} --allow-stale takes it as it is."));
        }
        let progress = Progress::new(&format!("Reading {}", source.name), None);
        let latest = Survey::of(&source.inputs, goal, &progress)?;
        check_end(&source, &latest)?;
        let spans = spans(&source, &latest, &progress);
        print(&format!("{}: {}", source.name, describe(&source, &spans, &latest)));
        check_goal(&source, &latest, goal)?;
        Ok(Timeline { source, spans, latest, leeway, progress })
    }

    fn into_data(self, found: Found, goal: &Goal, has_bus: bool) -> Result<Data, String> {
        if matches!(goal, Goal::BeforeLast(_))
            && let Err(why) = self.check_continued(&found)
        {
            let why = format!("{why} The last such command may be among them.");
            refuse_unless(
                self.leeway.allow_stale,
                &why,
                "Try another node. --allow-stale takes the last that it has.",
            )?;
        }
        let mut ownership = Ownership::at(&found.1.moves());
        if has_bus && let Err(why) = self.read_later(&found, &mut ownership) {
            note(&format!(
                "{why} So it does not show whether it has got slots of a shard that is not named."
            ));
        }
        let Source { name, inputs, foreign_slots, .. } = self.source;
        let mut data = Data::new(name, found.0.map_or(inputs, |it| it.1), &found.1, foreign_slots);
        data.ownership = ownership;
        Ok(data)
    }

    fn check_continued(&self, (earlier, _): &Found) -> Result<(), String> {
        match earlier {
            Some((index, _)) if self.source.earlier[*index..].iter().any(|it| !it.is_continued) => {
                Err(format!(
                    "{} lacks later commands: its node had a full resync, or its AOF was off.",
                    self.source.name
                ))
            }
            _ => Ok(()),
        }
    }

    /// Reads the commands after a state. Fails if some are missing.
    fn read_later(&self, found: &Found, ownership: &mut Ownership) -> Result<(), String> {
        let mut read = |inputs: &[Input], from: Option<Place>| {
            Survey::read(inputs, &self.progress, |_, place, batch| {
                batch.commands().filter(|_| Some(place) >= from).for_each(|it| ownership.on_later(it));
                MORE
            })
        };
        if found.1.cut.is_some() {
            read(found.0.as_ref().map_or(&self.source.inputs, |it| &it.1), found.1.cut)?;
        }
        let Some((index, _)) = found.0 else { return Ok(()) };
        self.source.earlier[index + 1..].iter().try_for_each(|it| read(&it.open()?, None).map(drop))?;
        read(&self.source.inputs, None).and(self.check_continued(found))
    }

    fn read_earlier(&self, index: usize, goal: &Goal) -> Result<Found, String> {
        let earlier = &self.source.earlier[index];
        let inputs = earlier.open()?;
        let survey = Survey::of(&inputs, goal, &self.progress)?;
        check_goal(&self.source, &survey, goal)?;
        // Files that the AOF has left after an error of the disk may end within a write.
        match (survey.torn, inputs.last()) {
            (Some(torn), Some(last)) if earlier.is_continued => Err(last.damaged(format!("it {torn}"))),
            _ => Ok((Some((index, inputs)), survey)),
        }
    }

    fn at_end(&self) -> Result<Found, String> {
        rivals::check(&self.source, &self.latest).map(|()| (None, self.latest.clone()))
    }

    /// The last second in which an AOF is known to have been in use.
    fn last_second(&self) -> Option<i64> {
        let last = self.latest.last_time.max(self.latest.base_time).max(self.source.complete_at);
        last.filter(|_| self.source.kind == Kind::Aof)
    }

    fn check_reach(&self, second: i64) -> Result<(), String> {
        let Some(last) = self.last_second().filter(|last| *last <= second) else { return Ok(()) };
        let end = format!("It ends at {}, and its server may have had later writes.", moment::text(last));
        if last < second && !self.leeway.allow_stale {
            return Err(format!(
                "{} {end} Try another node. --allow-stale takes its last state.",
                self.lack_text(second)
            ));
        }
        note(&format!("{}: {end}", self.source.name));
        Ok(())
    }

    fn check_current(&self, second: i64) -> Result<(), String> {
        let is_aof = self.source.kind == Kind::Aof;
        if is_aof { gaps::check(&self.source, second, self.leeway.allow_stale) } else { Ok(()) }
    }

    fn lack_text(&self, second: i64) -> String {
        format!("{} does not have the state of {}.", self.source.name, moment::text(second))
    }

    /// `latest` is the survey of the latest files for this second.
    fn at(&self, second: i64, latest: Survey) -> Result<Found, String> {
        let hint = if self.source.kind == Kind::Aof {
            " aof-history-seconds keeps earlier times. Another node may have it."
        } else {
            ""
        };
        let index = self.spans.iter().rposition(|span| span.as_ref().is_some_and(|it| it.contains(&second)));
        let earlier = Some(index.ok_or_else(|| self.lack_text(second) + hint)?)
            .filter(|it| *it < self.source.earlier.len());
        let last = self.last_second().filter(|_| earlier.is_none());
        last.map_or(Ok(()), |_| self.check_reach(second))?;
        self.check_current(second)?;
        print(&format!("Taking the state of {}.", moment::text(last.unwrap_or(second).min(second))));
        earlier.map_or(Ok((None, latest)), |it| self.read_earlier(it, &Goal::Until(second)))
    }

    /// `None` if a write in these seconds makes that state inexact.
    fn after(&self, seconds: &Span) -> Result<Option<Found>, String> {
        let latest = Survey::of(&self.source.inputs, &Goal::Until(*seconds.end()), &self.progress)?;
        let (inputs, survey) = self.at(*seconds.end(), latest)?;
        let is_exact = survey.state_time.max(survey.base_time) < Some(*seconds.start());
        Ok((is_exact || self.leeway.allow_inexact).then_some((inputs, survey)))
    }

    /// The survey has no cut if there is no such command. Files that cannot be read end the search, since it may be in them.
    fn find_command(&self, goal: &Goal) -> Result<Found, String> {
        let earlier =
            (0..self.source.earlier.len()).rev().take_while(|_| !self.latest.candidates.has_likely());
        let mut found = earlier.map(|it| self.read_earlier(it, goal));
        let found = found.find(|it| !it.as_ref().is_ok_and(|(_, survey)| !survey.candidates.has_likely()));
        found.unwrap_or_else(|| Ok((None, self.latest.clone())))
    }
}

/// A region logs what a command has done to keys, and not its words. Definitions are logged as usual.
fn check_goal(source: &Source, survey: &Survey, goal: &Goal) -> Result<(), String> {
    let is_definition = |name: &[u8]| name == b"function" || name.starts_with(b"ft.");
    match goal {
        Goal::BeforeLast(sent) if survey.is_region && !is_definition(&sent.name.to_ascii_lowercase()) => {
            Err(format!(
                "--before-last cannot find {} in {}: an active-active region logs changes of keys without their commands. \
             Choose a time with --until.",
                command_text(sent),
                source.name
            ))
        }
        _ => Ok(()),
    }
}

fn check_end(source: &Source, latest: &Survey) -> Result<(), String> {
    match (latest.torn, source.kind) {
        (None, _) => Ok(()),
        (Some(torn), Kind::Aof) => {
            note(&format!(
                "The last {} bytes of the AOF are an incomplete write, and are left out.",
                torn.bytes
            ));
            Ok(())
        }
        (Some(torn), _) => Err(format!("{} cannot be restored: its increment {torn}.", source.name)),
    }
}

/// One span for each of the earlier bases, and one for the latest. `None` where no time is known.
fn spans(source: &Source, latest: &Survey, progress: &Progress) -> Vec<Option<Span>> {
    let mut spans = vec![match source.kind {
        Kind::Snapshot => latest.base_time.map(|time| time..=time),
        Kind::Sealed(time) => Some(time..=time),
        Kind::Aof => latest.start().map(|start| start..=OPEN),
    }];
    let mut next_base = latest.base_time;
    for earlier in source.earlier.iter().rev() {
        let found = span_of(earlier, next_base.filter(|_| earlier.is_continued), progress);
        let (span, base_time) = found.inspect_err(|why| note(why)).unwrap_or_default();
        spans.push(span);
        next_base = base_time;
    }
    spans.reverse();
    spans
}

/// Also returns the moment of its base. Files are read to their end only if `end` is not known.
fn span_of(
    earlier: &Earlier,
    end: Option<i64>,
    progress: &Progress,
) -> Result<(Option<Span>, Option<i64>), String> {
    let inputs = earlier.open()?;
    let survey = if end.is_some() {
        Survey::of_start(&inputs, progress)?
    } else {
        Survey::of(&inputs, &Goal::End, progress)?
    };
    let span = survey.start().map(|start| start..=end.or(survey.last_time).unwrap_or(start).max(start));
    Ok((span, survey.base_time))
}

/// Joins spans that touch.
fn joined(spans: &[Option<Span>]) -> Vec<Span> {
    let mut all: Vec<Span> = Vec::new();
    for span in spans.iter().flatten() {
        let before =
            all.pop_if(|last| last.start() <= span.start() && *span.start() <= last.end().saturating_add(1));
        all.push(before.map_or(span.clone(), |it| *it.start()..=*span.end().max(it.end())));
    }
    all
}

fn describe(source: &Source, spans: &[Option<Span>], latest: &Survey) -> String {
    let all = joined(spans);
    match (source.kind, all.first()) {
        (Kind::Snapshot, None) => "a snapshot".into(),
        (Kind::Snapshot, Some(span)) => format!("a snapshot of {}", moment::text(*span.start())),
        (Kind::Sealed(time), _) => format!("a backup that was sealed at {}", moment::text(time)),
        (Kind::Aof, None) => "an AOF without timestamps".into(),
        (Kind::Aof, Some(first)) => {
            let lines: String = all.iter().map(|span| format!("\n  {}", span_text(span, latest))).collect();
            format!("an AOF that can restore every second{lines}{}", gaps::text(source, *first.start()))
        }
    }
}

fn span_text(span: &Span, latest: &Survey) -> String {
    let end = match (*span.end(), latest.last_time) {
        (OPEN, Some(time)) => format!("its last write, at {}", moment::text(time)),
        (OPEN, None) => "its end".into(),
        (end, _) => moment::text(end),
    };
    format!("from {} to {end}", moment::text(*span.start()))
}

fn no_command_text(all: &[Timeline], sent: &Sent) -> String {
    let lines = all.iter().map(|it| format!("{} has no command {}.", it.source.name, command_text(sent)));
    let hint = match all.iter().any(|it| it.source.kind == Kind::Aof) {
        true if sent.name.eq_ignore_ascii_case(b"acl") => {
            " An AOF has the results of ACL commands, and not their words. Choose a time instead."
        }
        true => " Either none was run, or a rewrite has dropped it. aof-history-seconds keeps such commands.",
        false => "",
    };
    Vec::from_iter(lines).join("\n") + hint
}

fn unclear_text(all: &[Timeline], surveys: &[&Survey], sent: &Sent) -> String {
    let lines = all.iter().zip(surveys).map(|(it, survey)| {
        format!(
            "  {}: {}{}",
            it.source.name,
            counted(survey.matches, "time"),
            time_text(", last at", survey.cut)
        )
    });
    format!(
        "The shards have no clear common moment before the last {}. They have run it:\n{}\nName an earlier second with \
         --until. --allow-inexact accepts slightly different moments.",
        command_text(sent),
        Vec::from_iter(lines).join("\n")
    )
}

fn command_text(sent: &Sent) -> String {
    printable(&[std::slice::from_ref(&sent.name), &sent.arguments].concat().join(&b' '))
}

fn print_command(sent: &Sent, survey: &Survey) {
    print(&format!(
        "Taking the state before the last {}{}.",
        command_text(sent),
        time_text(", at", survey.cut)
    ));
    if survey.matches > 1 {
        let (count, time) = (survey.matches - 1, time_text(", the latest at", survey.earlier_match));
        let hint = if time.is_empty() { "" } else { " --until restores an earlier state." };
        print(&format!("{count} more came before it{time}.{hint}"));
    }
}

/// Empty if the batch has no timestamp.
fn time_text(lead: &str, place: Option<Place>) -> String {
    place.and_then(|it| it.seconds).map(|it| format!("{lead} {}", moment::text(it))).unwrap_or_default()
}
