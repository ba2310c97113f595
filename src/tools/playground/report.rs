//! The report after a fault: what happened, how long writes failed, and which are lost.

use std::io;
use std::time::Duration;

use chrono::{DateTime, Utc};

use super::addresses::Addresses;
use super::links::{Links, reason};
use super::plan::{NodeId, Topology, listed};
use super::screen::{Screen, Tone, grouped};
use super::view::{Event, State, View};
use super::writer::{Outage, Writer};
use super::{regions, timeline};

/// Of more events, those in the middle are left out.
const EVENTS_MAX: usize = 24;
/// A busy machine must not cost a report its content.
const REPLY_MAX: Duration = Duration::from_secs(15);
const CLIENT_HAS_LEFT: &str = "\
The client has changed to the new primary. Seawall's fence protects one that cannot.
To see that, `heal`, and then `cut primary sentinel1 client`.";
const CLIENT_HAS_STAYED: &str = "`wait 10` shows whether the client goes on losing writes.";

/// A writer, and what the last report has said of its shard.
struct Shard {
    writer: Writer,
    primary: Option<NodeId>,
    /// A bit for each acknowledged write that could not be read back.
    lost: Vec<u8>,
}

#[derive(Default)]
struct Loss {
    acknowledged: u64,
    new: u64,
    earlier: u64,
    /// For each region that runs: how many writes it lacks that another has.
    lacking: Vec<(NodeId, u64)>,
}

impl Shard {
    fn read_back(&mut self, primary: NodeId, links: &mut Links, loss: &mut Loss) -> io::Result<()> {
        // Before the GET, so that each of them has to be in its reply.
        let acknowledged = self.writer.acknowledged();
        let lost = without(&acknowledged, &self.writer.read_back(primary, links)?);
        self.add_loss(&acknowledged, lost, loss);
        Ok(())
    }

    /// A write is lost if no region has it.
    fn read_regions(&mut self, view: &View, links: &mut Links, loss: &mut Loss) -> io::Result<()> {
        let acknowledged = self.writer.acknowledged();
        regions::wait_for_links(view, links)?;
        let copies = loss.lacking.iter().map(|(id, _)| self.writer.read_back(*id, links));
        let copies = copies.collect::<io::Result<Vec<_>>>()?;
        let lost = copies.iter().fold(acknowledged.clone(), |rest, copy| without(&rest, copy));
        if copies.len() < view.nodes.len() && count(&without(&lost, &self.lost)) > 0 {
            return Err(io::Error::other("some are in no region that runs"));
        }
        for ((_, lacking), copy) in loss.lacking.iter_mut().zip(&copies) {
            *lacking += count(&without(&acknowledged, copy)) - count(&lost);
        }
        self.add_loss(&acknowledged, lost, loss);
        Ok(())
    }

    fn add_loss(&mut self, acknowledged: &[u8], lost: Vec<u8>, loss: &mut Loss) {
        let new = count(&without(&lost, &self.lost));
        loss.acknowledged += count(acknowledged);
        loss.new += new;
        loss.earlier += count(&lost) - new;
        self.lost = lost;
    }
}

fn without(bits: &[u8], others: &[u8]) -> Vec<u8> {
    bits.iter().enumerate().map(|(at, byte)| byte & !others.get(at).unwrap_or(&0)).collect()
}

fn count(bits: &[u8]) -> u64 {
    bits.iter().map(|byte| u64::from(byte.count_ones())).sum()
}

pub struct Reporter {
    shards: Vec<Shard>,
    links: Links,
    reported_at: DateTime<Utc>,
    /// The first fault since the last report.
    fault_at: Option<DateTime<Utc>>,
}

impl Reporter {
    pub fn new(writers: Vec<Writer>, addresses: Addresses) -> Reporter {
        let shards =
            writers.into_iter().map(|writer| Shard { writer, primary: None, lost: Vec::new() }).collect();
        let mut links = Links::new(addresses);
        links.timeout = REPLY_MAX;
        Reporter { shards, links, reported_at: Utc::now(), fault_at: None }
    }

    pub fn writers(&self) -> impl Iterator<Item = &Writer> {
        self.shards.iter().map(|shard| &shard.writer)
    }

    pub fn on_fault(&mut self, at: DateTime<Utc>) {
        self.fault_at.get_or_insert(at);
    }

    /// Whether a shard has another primary than in the last report.
    pub fn has_news(&self, view: &View) -> bool {
        self.shards.iter().any(|it| it.writer.primary(view).is_some_and(|now| Some(now) != it.primary))
    }

    /// The next report begins here.
    pub fn reset(&mut self, view: &View) {
        for shard in &mut self.shards {
            shard.writer.take_past_outage();
            shard.primary = shard.writer.primary(view).or(shard.primary);
        }
        (self.reported_at, self.fault_at) = (Utc::now(), None);
    }

    /// `remark` says why the nodes have not settled.
    pub fn print(&mut self, view: &View, remark: Option<&str>, screen: &Screen) {
        let events = timeline::events(view, &mut self.links, self.fault_at.unwrap_or(self.reported_at));
        print_events(&events, self.fault_at, screen);
        remark.into_iter().for_each(|remark| screen.note(Tone::Plain, remark));
        if view.topology != Topology::Regions {
            self.print_primaries(view, screen);
        }
        self.print_outages(screen);
        self.print_loss(view, screen);
        next_step(view).into_iter().for_each(|text| screen.field("next", Tone::Faint, &text));
        self.partition_hint(view).into_iter().for_each(|text| screen.note(Tone::Faint, text));
        self.reset(view);
    }

    /// After a primary that is cut off has been replaced: the first report alone does not show what a fence saves.
    fn partition_hint(&self, view: &View) -> Option<&'static str> {
        let old = view.nodes.get(&self.shards.first()?.primary?)?;
        let applies = view.topology == Topology::Sentinel && old.side != 0 && self.has_news(view);
        applies.then_some(if view.client_side.is_some() { CLIENT_HAS_STAYED } else { CLIENT_HAS_LEFT })
    }

    /// Names the region, or the shard if there are several.
    fn in_shard(&self, at: usize) -> String {
        match self.shards[at].writer.region {
            Some(region) => format!(" in {region}"),
            None if self.shards.len() > 1 => format!(" in shard {}", at + 1),
            None => String::new(),
        }
    }

    fn print_primaries(&self, view: &View, screen: &Screen) {
        let mut unchanged = Vec::new();
        for (at, shard) in self.shards.iter().enumerate() {
            let (tone, text) = match (shard.writer.primary(view), shard.primary) {
                (None, _) => (Tone::Bad, "none".into()),
                (Some(now), _) if view.state(now) != State::Running => {
                    (Tone::Bad, format!("{now} is {}", view.state(now).word()))
                }
                (Some(now), Some(old)) if now != old => (Tone::Strong, format!("{now} instead of {old}")),
                (Some(now), _) => {
                    unchanged.push(now);
                    continue;
                }
            };
            screen.field("primary", tone, &(text + &self.in_shard(at)));
        }
        if unchanged.len() == self.shards.len() {
            screen.field("primary", Tone::Plain, &format!("still {}", listed(&unchanged)));
        }
    }

    fn print_outages(&self, screen: &Screen) {
        let mut lines = Vec::new();
        for (at, writer) in self.writers().enumerate() {
            let line = |failed: &str, waited: &str, Outage { duration, error }| {
                let (seconds, shard) = (duration.as_secs_f64(), self.in_shard(at));
                match error {
                    Some(error) => format!("{failed} for {seconds:.2} s{shard} ({})", first_sentence(&error)),
                    None => format!("{waited} for {seconds:.2} s, with no error and on the same connection"),
                }
            };
            let (past, present) = (writer.take_past_outage(), writer.present_outage());
            lines.extend(past.map(|it| (Tone::Strong, line("failed", "paused", it))));
            lines.extend(present.map(|it| (Tone::Bad, line("have been failing", "have been waiting", it))));
        }
        if lines.is_empty() {
            lines.push((Tone::Good, "did not fail".into()));
        }
        lines.iter().for_each(|(tone, line)| screen.field("writes", *tone, line));
    }

    fn print_loss(&mut self, view: &View, screen: &Screen) {
        match self.read_back(view) {
            Ok(Loss { acknowledged, new, earlier, lacking }) => {
                print_regions(&lacking, screen);
                let earlier =
                    if earlier > 0 { format!(", and {} earlier", grouped(earlier)) } else { String::new() };
                let text =
                    format!("{} of {} acknowledged writes{earlier}", grouped(new), grouped(acknowledged));
                screen.field("lost", if new == 0 { Tone::Good } else { Tone::Bad }, &text);
            }
            Err(why) => screen.field(
                "lost",
                Tone::Plain,
                &format!("not known until they can be read back ({})", first_sentence(&why)),
            ),
        }
    }

    /// Losses count as reported only if all shards could be read.
    fn read_back(&mut self, view: &View) -> Result<Loss, String> {
        let before: Vec<Vec<u8>> = self.shards.iter().map(|shard| shard.lost.clone()).collect();
        let regions = view.select(|id, node| id.region().is_some() && node.state == State::Running);
        let mut loss = Loss { lacking: regions.into_iter().map(|id| (id, 0)).collect(), ..Loss::default() };
        let read = self.shards.iter_mut().try_for_each(|shard| match shard.writer.primary(view) {
            _ if view.topology == Topology::Regions => {
                shard.read_regions(view, &mut self.links, &mut loss).map_err(|e| reason(&e))
            }
            Some(primary) if view.state(primary) == State::Running => {
                shard.read_back(primary, &mut self.links, &mut loss).map_err(|e| reason(&e))
            }
            _ => Err("no primary runs".into()),
        });
        if read.is_err() {
            self.shards.iter_mut().zip(before).for_each(|(shard, lost)| shard.lost = lost);
        }
        read.map(|()| loss)
    }
}

fn print_regions(lacking: &[(NodeId, u64)], screen: &Screen) {
    for (id, count) in lacking.iter().filter(|(_, count)| *count > 0) {
        screen.field(
            "regions",
            Tone::Strong,
            &format!("{id} lacks {} of the writes so far", grouped(*count)),
        );
    }
    if lacking.len() > 1 && lacking.iter().all(|(_, count)| *count == 0) {
        let names = listed(&Vec::from_iter(lacking.iter().map(|(id, _)| *id)));
        screen.field("regions", Tone::Good, &format!("{names} have the same writes"));
    }
}

fn first_sentence(error: &str) -> &str {
    error.split(". ").next().unwrap_or_default().trim_end_matches('.')
}

fn print_events(events: &[Event], fault_at: Option<DateTime<Utc>>, screen: &Screen) {
    let Some(start) = fault_at.or(events.first().map(|event| event.at)) else { return };
    let left_out = EVENTS_MAX / 2..events.len().saturating_sub(EVENTS_MAX / 2);
    for (at, event) in events.iter().enumerate() {
        if !left_out.contains(&at) {
            screen.field(
                &format!("{:>5.1} s", (event.at - start).as_seconds_f64()),
                Tone::Plain,
                &event.text,
            );
        } else if at == left_out.start {
            screen.field("", Tone::Faint, &format!("({} more)", left_out.len()));
        }
    }
}

/// How to undo the faults that last.
fn next_step(view: &View) -> Option<String> {
    let steps = [
        ("`restart` starts", view.in_state(State::Down)),
        ("`resume` continues", view.in_state(State::Stopped)),
        ("`heal` reconnects", view.select(|_, node| node.side != 0)),
    ];
    let steps = steps.iter().filter(|(_, nodes)| !nodes.is_empty());
    let steps: Vec<String> = steps.map(|(step, nodes)| format!("{step} {}", listed(nodes))).collect();
    (!steps.is_empty()).then(|| steps.join("; "))
}
