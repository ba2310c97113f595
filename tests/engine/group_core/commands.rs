//! The commands of a transcript.

use seawall_ha::group::raft::{Ballot, Input};
use seawall_ha::group::{Address, DiskId, Entry, Member, Membership, Note};

use super::disk::{Files, Job, effects};
use super::group::{Group, Packet};
use super::text::{facts, name};

type Outcome = Result<(), String>;

/// It differs from the length of any note, so that diverged logs have their batches at different offsets.
const BATCH_BYTES: usize = 100;
/// Members that exchange more messages than this never come to rest.
const STEPS_MAX: usize = 1000;

fn disks(list: &str) -> Vec<DiskId> {
    list.bytes().filter(u8::is_ascii_lowercase).map(|letter| DiskId(letter.into())).collect()
}

fn disk(letter: &str) -> DiskId {
    disks(letter)[0]
}

fn membership(list: &str) -> Membership {
    let member = |word: &str| Member {
        disk: disk(word),
        address: Address { host: name(disk(word)).into(), port: 6379 },
        is_voter: !word.starts_with('('),
    };
    list.split(',').map(member).collect()
}

/// Lines and commands.
impl Group {
    /// Returns what is to be recorded for the line.
    pub fn run_line(&mut self, line: &str) -> Result<String, String> {
        let quiet = line.strip_prefix("quietly ");
        self.run_all(quiet.unwrap_or(line))?;
        let output = std::mem::take(&mut self.output);
        Ok(if quiet.is_some() { String::new() } else { output })
    }

    fn run_all(&mut self, commands: &str) -> Outcome {
        commands.split(';').try_for_each(|command| self.run(&command.split_whitespace().collect::<Vec<_>>()))
    }

    fn run(&mut self, words: &[&str]) -> Outcome {
        match *words {
            ["start", list] => self.start_all(list),
            ["partition", list] => self.partition(disks(list)),
            ["heal"] => self.cut_off.clear(),
            ["release"] => self.network.append(&mut self.delayed),
            ["stabilize"] => self.stabilize(&self.servers.keys().copied().collect::<Vec<_>>())?,
            ["stabilize", list] => self.stabilize(&disks(list))?,
            ["elect", member] => self.elect(member)?,
            [command, list, ref rest @ ..] => {
                disks(list).into_iter().try_for_each(|disk| self.run_at(disk, command, rest))?
            }
            _ => return Err("unknown command".into()),
        }
        Ok(())
    }

    fn run_at(&mut self, at: DiskId, command: &str, words: &[&str]) -> Outcome {
        match (command, words) {
            ("empty", []) => self.start(at, Ballot::default(), Files::default()),
            ("store", [epoch, entries @ ..]) => self.store(at, epoch, entries),
            ("restart", []) => self.restart(at),
            ("hang", [kind]) => self.server(at).hanging.push(kind.to_string()),
            ("resume", []) => self.server(at).hanging.clear(),
            ("expect", [_, ..]) => self.expect(at, words)?,
            ("propose", [_, ..]) => self.propose(at, words)?,
            ("compact", []) => self.compact(at)?,
            ("save" | "sync" | "read" | "truncate" | "fetch" | "install", []) => {
                self.finish_oldest(at, command)?
            }
            ("deliver" | "drop" | "delay" | "copy", [to]) => self.move_packets(command, at, &disks(to))?,
            _ => input(command, words).and_then(|(label, input)| self.step(at, &label, input))?,
        }
        Ok(())
    }

    fn expect(&self, disk: DiskId, expected: &[&str]) -> Outcome {
        let facts = facts(self, disk);
        match expected.iter().find(|word| !facts.iter().any(|fact| fact == *word)) {
            Some(word) => Err(format!("{word} is not true of {}: {}", name(disk), facts.join(" "))),
            None => Ok(()),
        }
    }
}

/// The input for which a command stands, with its label.
fn input(command: &str, words: &[&str]) -> Result<(String, Input), String> {
    Ok(match (command, words) {
        ("campaign", []) => ("campaigns".into(), Input::Campaign),
        ("heartbeat", []) => ("is due for a heartbeat".into(), Input::Heartbeat),
        ("confirm", []) => ("has output to confirm".into(), Input::Confirm),
        ("receiving", []) => ("is receiving".into(), Input::Receiving),
        ("lose", [other]) => (format!("loses {other}"), Input::Lost(disk(other))),
        ("disconnect", [other]) => {
            (format!("is disconnected from {other}"), Input::Disconnected(disk(other)))
        }
        ("change", [list]) => (format!("is to change to {list}"), Input::Change(membership(list))),
        ("handover", [to]) => (format!("is to hand over to {to}"), Input::HandOver(Some(disk(to)))),
        ("handover", []) => ("cancels the handover".into(), Input::HandOver(None)),
        _ => return Err("unknown command".into()),
    })
}

/// Members and their files.
impl Group {
    fn start_all(&mut self, list: &str) {
        let files = Files { first_members: Some(membership(list)), ..Files::default() };
        disks(list).into_iter().for_each(|disk| self.start(disk, Ballot::default(), files.clone()));
    }

    fn store(&mut self, disk: DiskId, epoch: &str, entries: &[&str]) {
        let (mut files, membership) =
            (self.server(disk).files.clone(), self.server(disk).raft.log().membership());
        for word in entries {
            files.write(match word.strip_prefix('e').and_then(|epoch| epoch.parse().ok()) {
                Some(epoch) => Entry::of_note(Note { epoch, membership: membership.clone() }),
                None => Entry::of_effects(effects(word, BATCH_BYTES)),
            });
        }
        files.synced = files.batches.len();
        self.start(disk, Ballot { epoch: epoch.parse().expect("an epoch is a number"), vote: None }, files);
    }

    fn restart(&mut self, disk: DiskId) {
        let (saved, files) = (self.server(disk).saved, self.server(disk).files.clone());
        self.start(disk, saved, files);
    }

    fn elect(&mut self, member: &str) -> Outcome {
        self.run_all(&format!("campaign {member}; stabilize; heartbeat {member}; stabilize"))?;
        self.output.clear();
        self.expect(disk(member), &["primary"])
    }

    fn propose(&mut self, disk: DiskId, words: &[&str]) -> Outcome {
        let size = words.last().and_then(|word| word.parse::<usize>().ok());
        let length = size.map_or(BATCH_BYTES, |kib| kib << 10);
        for name in &words[..words.len() - usize::from(size.is_some())] {
            self.step(disk, &format!("executes {name}"), Input::Propose(effects(name, length)))?;
        }
        Ok(())
    }

    fn compact(&mut self, disk: DiskId) -> Outcome {
        let server = self.server(disk);
        let (commit, files) = (server.raft.commit(), &mut server.files);
        files.base = files.count(commit);
        files.synced = files.synced.max(files.base);
        let label = format!("has compacted up to {}", files.base);
        self.step(disk, &label, Input::Compacted(commit))
    }

    fn finish_oldest(&mut self, disk: DiskId, kind: &str) -> Outcome {
        let at = self.server(disk).jobs.iter().position(|job| job.kind() == kind);
        self.finish(disk, at.ok_or("there is no such job")?)
    }
}

/// The network.
impl Group {
    fn partition(&mut self, side: Vec<DiskId>) {
        self.network.retain(|packet| side.contains(&packet.from) == side.contains(&packet.to));
        self.cut_off = side;
    }

    fn move_packets(&mut self, command: &str, from: DiskId, to: &[DiskId]) -> Outcome {
        let is_meant = |packet: &Packet| packet.from == from && to.contains(&packet.to);
        let packets: Vec<Packet> = self.network.iter().filter(|packet| is_meant(packet)).cloned().collect();
        self.network.retain(|packet| command == "copy" || !is_meant(packet));
        match command {
            _ if packets.is_empty() => return Err("there is no such message".into()),
            "deliver" => packets.into_iter().try_for_each(|packet| self.deliver(packet))?,
            "delay" | "copy" => self.delayed.extend(packets),
            _ => {}
        }
        Ok(())
    }

    /// The network is faster than the disks.
    fn stabilize(&mut self, members: &[DiskId]) -> Outcome {
        for _ in 0..STEPS_MAX {
            if let Some(at) = self.network.iter().position(|packet| members.contains(&packet.to)) {
                let packet = self.network.remove(at);
                self.deliver(packet)?;
            } else if let Some((disk, at)) =
                members.iter().find_map(|disk| Some((*disk, self.next_job(*disk)?)))
            {
                self.finish(disk, at)?;
            } else {
                return Ok(());
            }
        }
        Err("the members do not come to rest".into())
    }

    fn next_job(&self, disk: DiskId) -> Option<usize> {
        let server = &self.servers[&disk];
        let hangs = |job: &Job| server.hanging.iter().any(|kind| kind == job.kind());
        server.jobs.iter().position(|job| !hangs(job))
    }
}
