//! Decides from the load how many I/O threads are used, and how many connections the engine's thread serves
//! itself.

/// Another I/O thread starts when the present threads are busier than this, in percent, and as much of a core
/// is idle.
const BUSY: u32 = 70;
/// An I/O thread is emptied when the others could do its work at this load.
const EASY: u32 = 50;
/// With all I/O threads as busy as this, the engine's thread helps if it can.
const FULL: u32 = 75;
/// The load must have been low for this many periods.
const CALM_PERIODS: u32 = 10;
/// With fewer reads and writes in a second, sockets are not what keeps a thread busy.
const CALLS_MIN: u64 = 10_000;
/// The share of the engine's thread changes by this many percent in a period.
const STEP: u32 = 5;

/// The load in one period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub engine_percent: u32,
    /// The sum over all I/O threads.
    pub threads_percent: u32,
    /// The sum over the cores that the node may use.
    pub idle_percent: u32,
    /// Reads from sockets and writes to them.
    pub calls_per_second: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Plan {
    /// The number of I/O threads that get connections.
    pub threads: usize,
    /// The share of busy connections that are not lent.
    kept_percent: u32,
    calm_periods: u32,
}

impl Plan {
    pub fn with(threads: usize) -> Plan {
        Plan { threads, ..Plan::default() }
    }

    /// Whether another I/O thread would help, if it had a core.
    pub fn is_strained(self, load: Load, threads_max: usize) -> bool {
        self.mean(load) > BUSY && self.threads < threads_max && load.calls_per_second >= CALLS_MIN
    }

    fn mean(self, load: Load) -> u32 {
        load.threads_percent.checked_div(self.threads as u32).unwrap_or(load.engine_percent)
    }

    pub fn next(self, load: Load, threads_max: usize) -> Plan {
        if self.is_strained(load, threads_max) && load.idle_percent > BUSY {
            return Plan::with(self.threads + 1);
        }
        match if self.has_too_many(load) { self.calm_periods + 1 } else { 0 } {
            CALM_PERIODS.. => Plan::with(self.threads - 1),
            calm_periods => Plan {
                kept_percent: self.next_share(load.engine_percent, self.mean(load)),
                calm_periods,
                ..self
            },
        }
    }

    fn has_too_many(self, load: Load) -> bool {
        match self.threads {
            0 => false,
            1 => load.engine_percent + load.threads_percent < EASY || load.calls_per_second < CALLS_MIN / 2,
            threads => load.threads_percent < EASY * (threads as u32 - 1),
        }
    }

    fn next_share(self, engine: u32, threads: u32) -> u32 {
        match threads {
            FULL.. if engine < BUSY => (self.kept_percent + STEP).min(100 / (self.threads as u32 + 1)),
            _ if engine > threads => self.kept_percent.saturating_sub(STEP),
            _ => self.kept_percent,
        }
    }

    /// Whether the connection with this index is not to be lent. The golden ratio spreads neighbours evenly.
    pub fn keeps(self, index: usize) -> bool {
        self.threads == 0 || index * 618 % 1000 < self.kept_percent as usize * 10
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The plans of 30 s in which clients want this much work on sockets, in percent of a core. Commands take
    /// a twentieth of that.
    fn plans(first: Plan, wanted: u32, threads_max: usize) -> Vec<Plan> {
        let next = |plan: &Plan| {
            let kept = if plan.threads == 0 { wanted } else { wanted * plan.kept_percent / 100 };
            let (engine_percent, threads_percent) =
                (100.min(kept + wanted / 20), (wanted - kept).min(100 * plan.threads as u32));
            Some(plan.next(
                Load {
                    engine_percent,
                    threads_percent,
                    idle_percent: 100,
                    calls_per_second: u64::from(wanted) * 3000,
                },
                threads_max,
            ))
        };
        std::iter::successors(Some(first), next).take(300).collect()
    }

    #[test]
    fn any_steady_load_gets_enough_threads_and_keeps_their_number() {
        for (wanted, first) in (0..1000).step_by(7).flat_map(|wanted| [(wanted, 0), (wanted, 15)]) {
            let settled = &plans(Plan::with(first), wanted, 15)[200..];
            let threads = settled[0].threads as u32;
            assert!(settled.iter().all(|plan| plan.threads == settled[0].threads), "{wanted}");
            assert!(
                wanted < 75 * threads.max(1) && threads <= wanted / 45 + u32::from(wanted > 45),
                "{wanted}: {threads}"
            );
        }
    }

    #[test]
    fn with_two_threads_both_serve_sockets() {
        let plan = plans(Plan::default(), 170, 1)[299];
        assert!((15..=25).contains(&(0..50).filter(|index| plan.keeps(*index)).count()), "{plan:?}");
    }

    #[test]
    fn a_thread_starts_only_for_work_on_sockets_and_with_an_idle_core() {
        for (calls_per_second, idle_percent, threads) in [(300_000, 100, 1), (50, 100, 0), (300_000, 20, 0)] {
            let load = Load { engine_percent: 100, threads_percent: 0, idle_percent, calls_per_second };
            assert_eq!(Plan::default().next(load, 7).threads, threads, "{load:?}");
        }
    }
}
