//! Logs of notable commands: slow ones (SLOWLOG), and those with a large request or a large reply. What an
//! entry measures is in microseconds or bytes.

use std::collections::VecDeque;

use seawall_base::time::UnixTime;

/// The maximum number of arguments in an entry, and of bytes in an argument.
#[derive(Clone, Copy, Debug)]
struct Limits {
    arguments: usize,
    argument_bytes: usize,
}

/// Those of Redis.
impl Default for Limits {
    fn default() -> Self {
        Limits { arguments: 32, argument_bytes: 128 }
    }
}

/// An entry of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommandLogEntry {
    /// The number of the entry. It is never reused while the process runs.
    pub id: u64,
    /// The time when the command ended.
    pub time: UnixTime,
    /// The run time in microseconds, or the size in bytes.
    pub figure: u64,
    /// The command's name and arguments, shortened.
    pub arguments: Vec<Vec<u8>>,
    /// The client's address.
    pub peer: String,
    /// The client's name.
    pub client_name: Vec<u8>,
}

impl CommandLogEntry {
    fn memory_bytes(&self) -> usize {
        let arguments: usize = self.arguments.iter().map(|word| size_of::<Vec<u8>>() + word.len()).sum();
        size_of::<CommandLogEntry>() + arguments + self.peer.len() + self.client_name.len()
    }
}

/// A log of commands, with the latest first.
#[derive(Clone, Debug, Default)]
pub struct CommandLog {
    entries: VecDeque<CommandLogEntry>,
    memory_bytes: usize,
    next_id: u64,
    limits: Limits,
}

impl CommandLog {
    /// Sets how many arguments new entries keep, and how many bytes of each.
    pub fn limit_entries(&mut self, arguments: usize, argument_bytes: usize) {
        self.limits = Limits { arguments, argument_bytes };
    }

    /// Adds an entry. The oldest ones are removed if there are more than `length_max`.
    pub fn add<'a>(
        &mut self,
        arguments: impl ExactSizeIterator<Item = &'a [u8]>,
        (peer, client_name): (String, Vec<u8>),
        (time, figure): (UnixTime, u64),
        length_max: usize,
    ) {
        let arguments = shortened(arguments, self.limits);
        let entry = CommandLogEntry { id: self.next_id, time, figure, arguments, peer, client_name };
        self.memory_bytes += entry.memory_bytes();
        self.entries.push_front(entry);
        self.next_id += 1;
        while self.entries.len() > length_max
            && let Some(oldest) = self.entries.pop_back()
        {
            self.memory_bytes -= oldest.memory_bytes();
        }
    }

    /// The memory that the entries use, in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// The entries, with the latest first.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = &CommandLogEntry> {
        self.entries.iter()
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.entries.clear();
        self.memory_bytes = 0;
    }
}

/// Shortens a command that is too long. As in Redis, a text at the end says how much was left out.
fn shortened<'a>(arguments: impl ExactSizeIterator<Item = &'a [u8]>, limits: Limits) -> Vec<Vec<u8>> {
    let count = arguments.len();
    let kept = if count > limits.arguments { limits.arguments.saturating_sub(1) } else { count };
    let mut out: Vec<Vec<u8>> =
        arguments.take(kept).map(|word| shortened_argument(word, limits.argument_bytes)).collect();
    if kept < count {
        out.push(format!("... ({} more arguments)", count - kept).into_bytes());
    }
    out
}

fn shortened_argument(argument: &[u8], bytes_max: usize) -> Vec<u8> {
    let Some(more) = argument.len().checked_sub(bytes_max).filter(|more| *more > 0) else {
        return argument.to_vec();
    };
    let mut out = argument[..bytes_max].to_vec();
    out.extend_from_slice(format!("... ({more} more bytes)").as_bytes());
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_commands_are_shortened_as_redis_does() {
        let words: Vec<Vec<u8>> = (0..40).map(|i| vec![b'x'; if i == 0 { 130 } else { 1 }]).collect();
        let kept = shortened(words.iter().map(Vec::as_slice), Limits::default());
        assert_eq!(kept.len(), 32);
        assert!(kept[0].ends_with(b"x... (2 more bytes)"));
        assert_eq!(kept[31], b"... (9 more arguments)");
    }
}
