//! Which commands a replica of Redis or Valkey has, and what follows for its replication stream.
//!
//! Such a replica skips a command that it lacks, with the whole transaction around it, and still acknowledges the offset.
//! So the primary asks it for its commands, and ends its link before one that it lacks. If the replica cannot be asked, it
//! is sent everything, but counts only up to the first command that it may lack.

use std::collections::{BTreeMap, BTreeSet};

/// What a replica must have to apply a command of the stream.
#[derive(Clone, Copy, Debug)]
pub struct Need<'a> {
    /// The name of a command, in lower case.
    pub command: &'a [u8],
    /// Whether every server since Redis 7.0 has it.
    pub is_basic: bool,
    /// Whether a replica that lacks it still applies the rest of the write, such as a field without its TTL.
    pub is_optional: bool,
}

/// What becomes of a command of the stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    /// It is sent.
    Send,
    /// It waits for the replica's answer.
    Hold,
    /// The link ends before it.
    End,
}

#[derive(Clone, Debug, Default)]
enum Commands {
    #[default]
    Awaited,
    Unknown,
    Known(BTreeSet<Vec<u8>>),
}

/// What is known of the commands of one replica.
#[derive(Clone, Debug, Default)]
pub struct Repertoire {
    commands: Commands,
    /// The commands that it was sent although it may lack them, each with the offset of its first use.
    doubts: BTreeMap<Vec<u8>, u64>,
    /// The command before which its link has ended.
    obstacle: Option<Vec<u8>>,
}

impl Repertoire {
    /// The repertoire for a new link that continues the stream. What the replica may have skipped stays in doubt.
    pub fn continued(&self) -> Repertoire {
        Repertoire { doubts: self.doubts.clone(), ..Repertoire::default() }
    }

    /// Decides about the command at this offset.
    pub fn admit(&mut self, need: Need<'_>, offset: u64) -> Decision {
        match &self.commands {
            Commands::Known(names) if names.contains(need.command) => return Decision::Send,
            Commands::Known(_) if !need.is_optional => {
                self.obstacle = Some(need.command.to_vec());
                return Decision::End;
            }
            Commands::Awaited | Commands::Unknown if need.is_basic => return Decision::Send,
            Commands::Awaited => return Decision::Hold,
            Commands::Known(_) | Commands::Unknown => {}
        }
        if !self.doubts.contains_key(need.command) {
            self.doubts.insert(need.command.to_vec(), offset);
        }
        Decision::Send
    }

    /// The replica has listed its commands, or could not be asked.
    pub fn on_answer(&mut self, names: Option<BTreeSet<Vec<u8>>>) {
        match names {
            Some(names) => {
                self.doubts.retain(|command, _| !names.contains(command));
                self.obstacle.take_if(|command| names.contains(command));
                self.commands = Commands::Known(names);
            }
            None if self.is_known() => {}
            None => self.commands = Commands::Unknown,
        }
    }

    /// Whether the replica has listed its commands.
    pub fn is_known(&self) -> bool {
        matches!(self.commands, Commands::Known(_))
    }

    /// The first command that it was sent and may lack, and the offset up to which it therefore counts.
    pub fn first_doubt(&self) -> Option<(&[u8], u64)> {
        self.doubts.iter().map(|(command, offset)| (&command[..], *offset)).min_by_key(|(_, offset)| *offset)
    }

    /// The command before which its link has ended, while it lacks that.
    pub fn obstacle(&self) -> Option<&[u8]> {
        self.obstacle.as_deref()
    }
}
