//! Pauses: for some time all commands wait, or only those that may write.
//!
//! A pause has a purpose: CLIENT PAUSE, a shutdown, a failover or DEBUG RELOAD. There is at most one pause
//! for each purpose, and each has its own end. So CLIENT UNPAUSE cannot let writes through that a shutdown or
//! a failover delays. The strictest pause applies.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// How long a client waits before it checks again, if the end of the pause is unknown. It is woken when the
/// pause ends.
const FAR: Duration = Duration::from_secs(3600);

/// The commands that wait.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PauseScope {
    /// Commands that may write. Meanwhile keys neither expire nor are evicted.
    Writes,
    /// All commands of ordinary clients.
    All,
}

/// What a pause is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PausePurpose {
    /// CLIENT PAUSE.
    Client,
    /// A shutdown: replicas catch up and the data is saved.
    Shutdown,
    /// FAILOVER: a replica catches up and takes over.
    Failover,
    /// DEBUG RELOAD: the data is replaced.
    Reload,
}

impl PausePurpose {
    const ALL: [PausePurpose; 4] =
        [PausePurpose::Client, PausePurpose::Shutdown, PausePurpose::Failover, PausePurpose::Reload];
}

/// The pause for one purpose.
#[derive(Clone, Copy, Debug)]
struct Paused {
    scope: PauseScope,
    /// `None` means that the pause lasts until it is stopped.
    end: Option<Monotonic>,
}

impl Paused {
    fn is_on(&self, now: Monotonic) -> bool {
        self.end.is_none_or(|end| now < end)
    }

    /// Compares the ends of two pauses. `None`, the unknown end, is the latest.
    fn lasts_longer_than(&self, other: &Paused) -> bool {
        match (self.end, other.end) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(own), Some(other)) => own > other,
        }
    }
}

/// The pauses that apply now.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pause {
    by_purpose: [Option<Paused>; PausePurpose::ALL.len()],
    /// Whether `by_purpose` contains any pause, so that a request has to check only one field.
    is_any: bool,
    /// Whether the last CLIENT PAUSE came from a sentinel, which fences a primary in this way.
    pub is_fence: bool,
}

impl Pause {
    /// Starts or extends the pause for a purpose. As in Redis, the stricter scope and the later end apply if
    /// there is one already. An `end` of `None` means until [`Pause::stop`].
    pub fn start(
        &mut self,
        purpose: PausePurpose,
        scope: PauseScope,
        end: Option<Monotonic>,
        now: Monotonic,
    ) {
        let slot = &mut self.by_purpose[purpose as usize];
        let asked = Paused { scope, end };
        *slot = Some(match slot.filter(|paused| paused.is_on(now)) {
            Some(on) => Paused {
                scope: on.scope.max(scope),
                end: if asked.lasts_longer_than(&on) { end } else { on.end },
            },
            None => asked,
        });
        self.is_any = true;
    }

    /// Ends the pause for a purpose. Pauses for other purposes continue. Returns whether more commands may run
    /// now. Requests that still have to wait must not be tried: this node may be a replica meanwhile, and would
    /// refuse writes that their clients can soon send to the new primary.
    pub fn stop(&mut self, purpose: PausePurpose) -> bool {
        let scope = |pause: &Pause| pause.by_purpose.iter().flatten().map(|paused| paused.scope).max();
        let before = scope(self);
        self.by_purpose[purpose as usize] = None;
        self.is_any = self.by_purpose.iter().any(Option::is_some);
        scope(self) < before
    }

    /// Whether there is a pause for this purpose.
    pub fn is_for(&self, purpose: PausePurpose) -> bool {
        self.by_purpose[purpose as usize].is_some()
    }

    /// Whether there is a pause for this purpose whose end has not come.
    #[inline]
    pub(crate) fn is_on(&self, purpose: PausePurpose, now: Monotonic) -> bool {
        self.is_any && self.by_purpose[purpose as usize].is_some_and(|paused| paused.is_on(now))
    }

    /// Removes pauses that have ended. True if there was one: waiting clients can then be woken.
    pub fn take_ended(&mut self, now: Monotonic) -> bool {
        let mut ended = false;
        for slot in &mut self.by_purpose {
            ended |= slot.take_if(|paused| !paused.is_on(now)).is_some();
        }
        self.is_any = self.by_purpose.iter().any(Option::is_some);
        ended
    }

    /// The scope that applies at `now`, and when waiting clients have to check again.
    #[inline]
    pub fn active(&self, now: Monotonic) -> Option<(PauseScope, Monotonic)> {
        if !self.is_any {
            return None;
        }
        let (_, Paused { scope, end }) = self.strictest(now)?;
        Some((scope, end.unwrap_or(now + FAR)))
    }

    /// The purpose, scope and end of the pause that applies at `now`. The end is `None` if it is unknown.
    pub fn reason(&self, now: Monotonic) -> Option<(PausePurpose, PauseScope, Option<Monotonic>)> {
        self.strictest(now).map(|(purpose, paused)| (purpose, paused.scope, paused.end))
    }

    /// The pause with the strictest scope, and among those the one that lasts longest.
    #[cold]
    fn strictest(&self, now: Monotonic) -> Option<(PausePurpose, Paused)> {
        let on = PausePurpose::ALL.into_iter().zip(self.by_purpose);
        let on =
            on.filter_map(|(purpose, paused)| Some((purpose, paused.filter(|paused| paused.is_on(now))?)));
        on.reduce(|first, next| {
            let wins = next.1.scope > first.1.scope
                || next.1.scope == first.1.scope && next.1.lasts_longer_than(&first.1);
            if wins { next } else { first }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Monotonic {
        Monotonic(seconds * 1_000_000_000)
    }

    #[test]
    fn a_client_ends_only_its_own_pause() {
        let mut pause = Pause::default();
        pause.start(PausePurpose::Client, PauseScope::All, Some(at(5)), at(0));
        pause.start(PausePurpose::Shutdown, PauseScope::Writes, None, at(0));
        assert_eq!(pause.active(at(1)), Some((PauseScope::All, at(5))));
        pause.stop(PausePurpose::Client);
        assert_eq!(pause.active(at(1)), Some((PauseScope::Writes, at(1) + FAR)));
        assert!(!pause.take_ended(at(99)), "it has no end of its own");
        pause.stop(PausePurpose::Shutdown);
        assert_eq!(pause.active(at(1)), None);
    }

    #[test]
    fn the_strictest_pause_is_in_force_until_its_end() {
        let mut pause = Pause::default();
        pause.start(PausePurpose::Client, PauseScope::All, Some(at(2)), at(0));
        pause.start(PausePurpose::Failover, PauseScope::Writes, Some(at(9)), at(0));
        assert_eq!(pause.reason(at(1)), Some((PausePurpose::Client, PauseScope::All, Some(at(2)))));
        assert_eq!(pause.reason(at(3)), Some((PausePurpose::Failover, PauseScope::Writes, Some(at(9)))));
        assert!(pause.take_ended(at(3)), "clients that may go on are woken");
        assert!(!pause.is_for(PausePurpose::Client));
    }

    #[test]
    fn asked_again_the_stricter_scope_and_the_later_end_win() {
        let mut pause = Pause::default();
        pause.start(PausePurpose::Client, PauseScope::All, Some(at(2)), at(0));
        pause.start(PausePurpose::Client, PauseScope::Writes, Some(at(9)), at(1));
        assert_eq!(pause.active(at(3)), Some((PauseScope::All, at(9))));
        pause.start(PausePurpose::Client, PauseScope::Writes, Some(at(12)), at(10));
        assert_eq!(pause.active(at(11)), Some((PauseScope::Writes, at(12))), "the one before is over");
    }
}
