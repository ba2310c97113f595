//! How effects, messages and the state of a member are written in a transcript.

use bytes::Bytes;
use seawall_ha::group::raft::{Append, Appended, Body, Effect, Loss, Raft};
use seawall_ha::group::{DiskId, Entry, Member, Position};

use super::disk::{Files, batches_of};
use super::group::{Group, Server};

pub fn name(disk: DiskId) -> char {
    char::from(disk.0 as u8)
}

fn name_or_none(disk: Option<DiskId>) -> String {
    disk.map_or("none".into(), |disk| name(disk).into())
}

/// An input, and beside it what has followed.
pub fn columns(input: &str, lines: &[String]) -> String {
    let row = |left: &str, right: &str| format!("    {left:<29} {right}\n");
    let first = row(input, lines.first().map_or("-", String::as_str));
    lines.iter().skip(1).fold(first, |text, line| text + &row("", line))
}

/// The name of a message's kind.
pub fn kind(body: &Body) -> &'static str {
    match body {
        Body::AskPreVote(_) => "AskPreVote",
        Body::PreVote => "PreVote",
        Body::AskVote(_) => "AskVote",
        Body::Vote => "Vote",
        Body::Append(_) => "Append",
        Body::Appended(_) => "Appended",
        Body::Truncate { .. } => "Truncate",
        Body::Fetch => "Fetch",
        Body::TakeOver => "TakeOver",
        Body::Outdated => "Outdated",
    }
}

pub fn effect(group: &Group, disk: DiskId, effect: &Effect) -> String {
    let files = &group.servers[&disk].files;
    match effect {
        Effect::Send(to, message) => {
            let lost = if group.is_cut(disk, *to) { " (lost)" } else { "" };
            let (kind, fields) = (kind(&message.body), fields(group, files, &message.body));
            format!("to {}: {kind} epoch={}{fields}{lost}", name(*to), message.epoch)
        }
        Effect::Save(ballot) => format!("save epoch={} vote={}", ballot.epoch, name_or_none(ballot.vote)),
        Effect::Write(bytes) => format!("write {}", entry(bytes)),
        Effect::Read(to, from) => format!("read after {} for {}", files.count(*from), name(*to)),
        Effect::Truncate(offset) => format!("truncate after {}", files.count(*offset)),
        Effect::Fetch(from) => format!("fetch from {}", name(*from)),
        Effect::Install(base) => format!("install {}", position(group, base.position)),
        Effect::Stop(Loss::Own) => "stop: its log lacks entries that it has acknowledged".into(),
        Effect::Stop(Loss::AtPrimary) => "stop: the primary lacks committed entries".into(),
    }
}

/// `files` are those of the sender.
fn fields(group: &Group, files: &Files, body: &Body) -> String {
    let at = |end: &Position| position(group, *end);
    let round = |round: &u64| if *round > 0 { format!(" round={round}") } else { String::new() };
    match body {
        Body::AskPreVote(end) | Body::AskVote(end) => format!(" end={}", at(end)),
        Body::Append(Append { start, entries, commit, round: number, .. }) => {
            let entries = entries.iter().map(|it| entry(&it.bytes)).collect::<Vec<_>>().join(",");
            format!(" start={} [{entries}] commit={}{}", at(start), files.count(*commit), round(number))
        }
        Body::Appended(Appended { end, synced, round: number, is_refused }) => {
            let refused = if *is_refused { " refused" } else { "" };
            format!(" end={} synced={}{}{refused}", at(end), files.count(*synced), round(number))
        }
        Body::Truncate { reported, epoch_end } => {
            format!(" reported={} epoch_end={}", at(reported), at(epoch_end))
        }
        _ => String::new(),
    }
}

fn position(group: &Group, position: Position) -> String {
    match group.counts.get(&position) {
        Some(count) => format!("{}:{count}", position.epoch),
        None if position == Position::default() => "none".into(),
        None => format!("{position:?}"),
    }
}

/// The batches of one entry are joined by `+`.
fn entry(bytes: &Bytes) -> String {
    batches_of(bytes).iter().map(batch).collect::<Vec<_>>().join("+")
}

fn batch(batch: &Entry) -> String {
    let letters = batch.bytes.iter().take_while(|byte| byte.is_ascii_alphanumeric());
    match &batch.note {
        Some(note) => format!("e{}", note.epoch),
        None => letters.map(|byte| char::from(*byte)).collect(),
    }
}

fn role(raft: &Raft) -> &'static str {
    match raft.candidacy() {
        Some(true) => "pre-candidate",
        Some(false) => "candidate",
        None if raft.is_primary() => "primary",
        None => "follower",
    }
}

fn members(raft: &Raft) -> String {
    let word = |it: &Member| if it.is_voter { name(it.disk).into() } else { format!("({})", name(it.disk)) };
    raft.log().membership().iter().map(word).collect::<Vec<_>>().join(",")
}

/// The facts whose changes are recorded: the role, `commit`, `confirmed`, `members`, and at a primary the supply of
/// each follower, as in `b=probing`.
pub fn shown_facts(Server { raft, files, is_stopped, .. }: &Server) -> Vec<String> {
    let supplies =
        raft.followers().iter().map(|it| format!("{}={:?}", name(it.disk), it.supply).to_lowercase());
    let own = [
        if *is_stopped { "stopped" } else { role(raft) }.to_owned(),
        format!("commit={}", files.count(raft.commit())),
        format!("confirmed={}", raft.confirmed_round()),
        format!("members={}", members(raft)),
    ];
    own.into_iter().chain(supplies).collect()
}

/// A line with the facts that are new, if there are any.
pub fn changes(before: &[String], mut after: Vec<String>) -> Option<String> {
    after.retain(|fact| !before.contains(fact));
    (!after.is_empty()).then(|| format!("now {}", after.join(" ")))
}

/// All that a transcript can expect: [`shown_facts`], `epoch`, `vote`, the primary that it `hears`, its `log`, the
/// `base` of that, and how many `messages` from it are on their way.
pub fn facts(group: &Group, disk: DiskId) -> Vec<String> {
    let server @ Server { raft, files, .. } = &group.servers[&disk];
    let more = [
        format!("epoch={}", raft.ballot().epoch),
        format!("vote={}", name_or_none(raft.ballot().vote)),
        format!("hears={}", name_or_none(raft.primary())),
        format!("log={}", files.batches.iter().map(|(it, _)| batch(it)).collect::<Vec<_>>().join(",")),
        format!("base={}", files.count(raft.log().base())),
        format!("messages={}", group.network.iter().filter(|packet| packet.from == disk).count()),
    ];
    shown_facts(server).into_iter().chain(more).collect()
}
