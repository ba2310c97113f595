//! What keeps a member from serving well. Members tell each other, and the role goes to the one whose worst obstacle
//! is the least.

use std::fmt;
use std::str::FromStr;

use super::fields::joined;

/// From the least to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Obstacle {
    /// Its disk has little room, so it refuses writes that add data.
    FullDisk,
    /// It keeps the last room for elections and flushes.
    NoRoom,
    /// Its log has not been synced within the timeout.
    SlowDisk,
    /// It loads its data, or has not applied what is committed.
    Behind,
    /// It shuts down.
    Stopping,
    /// Its clock is behind those of the others.
    ClockBehind,
    /// Its clock is ahead, so it would expire keys early.
    ClockAhead,
    /// It would evict keys or refuse writes, and another member has a higher `maxmemory`.
    Memory,
    /// A script has made it answer BUSY for the timeout.
    Script,
    /// Its data differ from those of the majority.
    OtherData,
    /// It keeps only the log, or cannot apply it.
    NoData,
}

/// For each: its word in hellos and GROUP INFO, and what follows the member's address in a message.
const ROWS: [(Obstacle, &str, &str); 11] = [
    (Obstacle::FullDisk, "full-disk", "has a disk that is nearly full"),
    (Obstacle::NoRoom, "no-room", "has a disk that is full"),
    (Obstacle::SlowDisk, "slow-disk", "has a disk that does not sync within group-timeout"),
    (Obstacle::Behind, "behind", "has not applied all writes yet"),
    (Obstacle::Stopping, "stopping", "is shutting down"),
    (Obstacle::ClockBehind, "clock-behind", "has a clock that is behind"),
    (Obstacle::ClockAhead, "clock-ahead", "has a clock that is ahead"),
    (Obstacle::Memory, "memory", "has more data than its maxmemory allows"),
    (Obstacle::Script, "script", "runs a script that has exceeded busy-reply-threshold"),
    (Obstacle::OtherData, "other-data", "has other data than the majority"),
    (Obstacle::NoData, "no-data", "has no data"),
];

impl Obstacle {
    pub(super) fn description(self) -> &'static str {
        ROWS[self as usize].2
    }

    /// Whether a primary with it would delete or spoil data that another member would keep.
    pub(super) fn harms_data(self) -> bool {
        matches!(self, Obstacle::ClockBehind | Obstacle::ClockAhead | Obstacle::Memory | Obstacle::OtherData)
    }
}

/// The obstacles of one member.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Obstacles(u16);

impl Obstacles {
    /// With or without this one.
    pub fn with(self, obstacle: Obstacle, holds: bool) -> Obstacles {
        Obstacles(self.0 & !(1 << obstacle as u16) | u16::from(holds) << obstacle as u16)
    }

    /// Whether this one is among them.
    pub fn has(self, obstacle: Obstacle) -> bool {
        self.0 & 1 << obstacle as u16 != 0
    }

    /// `None` is less than any obstacle.
    pub fn worst(self) -> Option<Obstacle> {
        self.0.checked_ilog2().map(|index| ROWS[index as usize].0)
    }
}

impl fmt::Display for Obstacles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(ROWS.iter().filter(|row| self.has(row.0)).map(|row| row.1)).replace(',', "+"))
    }
}

/// Words of later versions are skipped.
impl FromStr for Obstacles {
    type Err = ();

    fn from_str(text: &str) -> Result<Obstacles, ()> {
        let is_named = |word| text.split('+').any(|other| other == word);
        Ok(ROWS.iter().fold(Obstacles::default(), |all, row| all.with(row.0, is_named(row.1))))
    }
}
