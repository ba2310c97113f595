//! Keys with a TTL are read before and after they expire. None may exist after its expiry, or vanish before
//! it.
//!
//! Servers and clients on one machine share a clock. A key's expiry lies between the beginning and the end of
//! the command that set it, plus the TTL. A read within that uncertain interval proves nothing. An expiry is
//! a moment of the server's own clock. So if that clock is changed between the command and the read, the read
//! proves nothing either.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_random::Seeds;
use seawall_scenario::Harm;

use super::Workload;
use super::account::{Account, Consistency};
use crate::client::{Answer, Outcome, Session};
use crate::record::{Kind, Operation, Record};

/// Number of operations on a key: one sets it, the others read it.
const LIFE: u64 = 8;
const TIMES_TO_LIVE_MS: std::ops::Range<u64> = 50..3000;

/// Tolerance: servers count in whole milliseconds, and may read the clock once for several commands.
const GRAIN: Duration = Duration::from_millis(2);

/// Longest time that a clock fault takes to begin or end.
const SETTING_MAX: Duration = Duration::from_millis(200);

/// The workload of keys with a TTL.
#[derive(Clone, Copy, Debug)]
pub struct Expiry {
    /// Number of keys that are in use at a time.
    pub keys: u64,
}

/// The results of all reads.
#[derive(Debug, Default)]
struct Findings {
    alive: u64,
    expired: u64,
    late: Vec<String>,
    /// Keys that vanished early, by the number of the operation that set the key.
    early: BTreeMap<u64, String>,
}

impl Expiry {
    /// The number of the operation that sets the key which this operation uses.
    fn setter(&self, number: u64) -> u64 {
        number / (self.keys * LIFE) * self.keys * LIFE + number % self.keys
    }

    fn time_to_live(setter: u64) -> Duration {
        let span = TIMES_TO_LIVE_MS.end - TIMES_TO_LIVE_MS.start;
        Duration::from_millis(TIMES_TO_LIVE_MS.start + Seeds(setter).stream("deadline", 0).below(span))
    }

    fn judge(&self, record: &Record) -> Findings {
        let is_setter = |operation: &&Operation| self.setter(operation.number) == operation.number;
        let setters: BTreeMap<u64, &Operation> = record
            .operations
            .iter()
            .filter(is_setter)
            .map(|operation| (operation.number, operation))
            .collect();
        let mut findings = Findings::default();
        for read in record.operations.iter().filter(|operation| !is_setter(operation)) {
            let setter =
                setters.get(&self.setter(read.number)).filter(|setter| setter.answer.outcome.is_done());
            if let (Some(setter), Outcome::Done(found)) = (setter, &read.answer.outcome)
                && has_steady_clocks(record, setter.from, read.until)
            {
                findings.note(setter, read, *found != Value::Null);
            }
        }
        findings
    }
}

/// Whether the clocks did not change in this interval. With one node its clock may be wrong, as long as the
/// offset stays the same. With several nodes another one may have answered, so no clock may be wrong.
fn has_steady_clocks(record: &Record, from: Duration, until: Duration) -> bool {
    let mut clocks = record.faults.iter().filter(|fault| fault.kind == Harm::Clock.name());
    let is_between = |moment: Duration| from <= moment + SETTING_MAX && moment <= until;
    clocks.all(|clock| match record.nodes {
        1 => !is_between(clock.from) && !is_between(clock.until),
        _ => clock.until + SETTING_MAX < from || until < clock.from,
    })
}

impl Findings {
    fn note(&mut self, setter: &Operation, read: &Operation, is_there: bool) {
        let time = Expiry::time_to_live(setter.number);
        let tell = || {
            let (set, from, until) = (setter.until, read.from, read.until);
            format!(
                "key expiring:{}, set at {set:?} for {time:?}, read from {from:?} to {until:?}",
                setter.number
            )
        };
        match is_there {
            true if read.from > setter.until + time + GRAIN => {
                self.late.push(format!("{}: still there", tell()))
            }
            true => self.alive += 1,
            // A read that began before the key was set proves nothing.
            false if read.from > setter.until && read.until + GRAIN < setter.from + time => {
                self.early.insert(setter.number, format!("{}: gone before", tell()));
            }
            false => self.expired += 1,
        }
    }
}

impl Workload for Expiry {
    fn kind(&self, number: u64) -> Kind {
        if self.setter(number) == number { Kind::Write } else { Kind::Read }
    }

    fn operate(&self, session: &mut Session, number: u64) -> Answer {
        let setter = self.setter(number);
        let key = format!("expiring:{setter}").into_bytes();
        if setter != number {
            return session.call(&key, &[b"GET", &key]);
        }
        let time = Expiry::time_to_live(number).as_millis().to_string();
        session.call(&key, &[b"SET", &key, b"there", b"PX", time.as_bytes()])
    }

    fn conclude(&self, _reader: &mut Session, record: &Record) -> Result<Account, String> {
        let setters = || record.operations.iter().filter(|one| self.setter(one.number) == one.number);
        let acknowledged = setters().filter(|setter| setter.answer.outcome.is_done()).count() as u64;
        let Findings { alive, expired, late, early } = self.judge(record);
        let gap =
            (alive == 0 || expired == 0).then(|| "keys were not read before and after their end".into());
        let (too_late, lost) = (late.len(), early.len() as u64);
        let found = format!("{alive} reads before the end of a key, {expired} after it, {too_late} too late");
        Ok(Account {
            attempted: setters().count() as u64,
            acknowledged,
            survived: acknowledged - lost,
            lost,
            oldest_loss: Some(Duration::ZERO),
            // A failover may lose a key, but may never extend its TTL.
            broken: late.iter().map(|late| format!("P13: {late}")).collect(),
            consistency: Some(Consistency {
                found,
                anomalies: early.into_values().collect(),
                gaps: gap.into_iter().collect(),
                history: String::new(),
            }),
            ..Account::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use seawall_checker::loss::{Durability, Kept};

    use super::*;
    use crate::nemesis::Window;

    /// Findings for a key that is set between 1 s and 2 s. Each read begins this many milliseconds after that
    /// and takes 10 ms.
    fn findings(reads: &[(u64, bool)]) -> Findings {
        findings_under(Vec::new(), reads)
    }

    fn findings_under(faults: Vec<Window>, reads: &[(u64, bool)]) -> Findings {
        let ms = Duration::from_millis;
        let operation = |number, from, until, reply| {
            let answer = Answer { outcome: Outcome::Done(reply), server: None };
            let (kind, durability) = (Expiry { keys: 1 }.kind(number), Durability::Async);
            Operation { client: 0, number, kind, from, until, answer, durability }
        };
        let mut operations = vec![operation(0, ms(1000), ms(2000), Value::Simple(b"OK".to_vec()))];
        for (number, (after, is_there)) in (1..).zip(reads) {
            let reply = if *is_there { Value::Bulk(b"there".to_vec()) } else { Value::Null };
            operations.push(operation(number, ms(2000 + after), ms(2010 + after), reply));
        }
        let (roles, choices) = (Vec::new(), Vec::new());
        let (nodes, has_one_primary, kept) = (1, true, Kept::All);
        Expiry { keys: 1 }.judge(&Record { nodes, has_one_primary, kept, operations, faults, roles, choices })
    }

    #[test]
    fn a_key_may_go_only_at_its_expiry_wherever_that_lies() {
        let time = Expiry::time_to_live(0).as_millis() as u64;
        assert!(time > 1100, "the test needs a long life: {time}");
        let sound = findings(&[(0, true), (time - 500, true), (time - 500, false), (time + 10, false)]);
        assert_eq!((sound.alive, sound.expired, sound.late.len(), sound.early.len()), (2, 2, 0, 0));
        let wrong = findings(&[(1, false), (time + 10, true)]);
        assert_eq!((wrong.late.len(), wrong.early.len()), (1, 1));
    }

    #[test]
    fn a_clock_that_is_set_convicts_nobody() {
        let time = Expiry::time_to_live(0).as_millis() as u64;
        let found = |from, until| {
            let [from, until] = [from, until].map(Duration::from_secs);
            let (name, effect) = ("clock n1".into(), Ok("was 60 s slow".into()));
            let fault = Window { name, kind: "clock", nodes: vec![0], from, until, effect };
            let found = findings_under(vec![fault], &[(1, false), (time + 10, true)]);
            found.late.len() + found.early.len()
        };
        // With a constant offset a clock still measures intervals correctly.
        assert_eq!([found(0, 1), found(60, 61), found(0, 61)], [0, 2, 2]);
    }
}
