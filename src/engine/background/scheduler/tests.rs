//! Runs the scheduler against a model of the event loop, in which the work never ends.

use super::*;

const SNAPSHOT: Terms = Terms::with_idle_time(33, 33);
const EXPIRY: Terms = Terms::resting(25, 80);

fn us(count: u64) -> Duration {
    Duration::from_micros(count)
}

#[derive(Default)]
struct Loop {
    scheduler: Scheduler,
    now: Monotonic,
}

impl Loop {
    /// Gives each kind a slice, and then the clients a turn. Returns the length of the first slice.
    fn round(&mut self, kinds: &[(Kind, Terms)], turn: Duration) -> Duration {
        let slices = Vec::from_iter(kinds.iter().map(|(kind, terms)| {
            let slice = self.scheduler.begin(*kind, *terms, self.now);
            self.now = self.now + slice.length;
            self.scheduler.end(*kind, *terms, (slice, true), self.now);
            (slice.length, self.scheduler.before_turn(*kind, self.now))
        }));
        self.now = self.now + turn;
        for ((kind, _), (_, began)) in kinds.iter().zip(&slices) {
            self.now = self.now + self.scheduler.after_turn(*kind, *began, self.now).unwrap_or_default();
        }
        slices[0].0
    }

    /// The percentage of the time that the first kind gets in many rounds.
    fn percent(&mut self, kinds: &[(Kind, Terms)], turn: Duration) -> u128 {
        let began = self.now;
        let spent: Duration = (0..1000).map(|_| self.round(kinds, turn)).sum();
        (spent.as_nanos() * 1000 / (self.now - began).as_nanos() + 5) / 10
    }

    /// Ticks for some seconds with a backlog of this age, whose size changes by `change` with each tick.
    fn ticks(&mut self, seconds: usize, age: Duration, change: isize) -> u32 {
        for _ in 0..seconds * 10 {
            self.now = self.now + Duration::from_millis(100);
            let size =
                self.scheduler.accounts[Kind::Expiry as usize].size.max(1000).saturating_add_signed(change);
            self.scheduler.on_tick(Kind::Expiry, EXPIRY, Some(Backlog { size, age: Some(age) }), self.now);
        }
        self.scheduler.share_percent(Kind::Expiry, EXPIRY)
    }
}

#[test]
fn work_gets_its_share_however_long_the_turns_are() {
    for turn_us in [50, 500, 2000, 10_000, 150_000] {
        let percent = Loop::default().percent(&[(Kind::Snapshot, SNAPSHOT)], us(turn_us));
        assert!((32..=34).contains(&percent), "{percent} % beside turns of {turn_us} µs");
        let percent = Loop::default().percent(&[(Kind::Expiry, EXPIRY)], us(turn_us));
        assert!((24..=26).contains(&percent), "{percent} % beside turns of {turn_us} µs");
    }
}

#[test]
fn only_some_work_takes_the_idle_time() {
    assert!(Loop::default().percent(&[(Kind::Snapshot, SNAPSHOT)], us(1)) > 90);
    assert_eq!(Loop::default().percent(&[(Kind::Expiry, EXPIRY)], us(1)), 25);
}

#[test]
fn slices_are_long_only_under_lasting_load() {
    let last_slice = |turns_us: &[u64]| {
        let mut model = Loop::default();
        turns_us.iter().for_each(|turn| _ = model.round(&[(Kind::Snapshot, SNAPSHOT)], us(*turn)));
        model.round(&[(Kind::Snapshot, SNAPSHOT)], us(0))
    };
    assert!(last_slice(&[2, 2, 5000]) < us(20));
    assert_eq!(last_slice(&[5000, 5000, 5000, 2]), us(15));
    assert_eq!(last_slice(&[5_000_000; 2]), us(100_000));
}

#[test]
fn a_slow_disk_does_not_make_clients_wait() {
    let mut model = Loop::default();
    for _ in 0..50 {
        assert!(model.round(&[(Kind::Snapshot, SNAPSHOT)], us(50)) <= us(300));
        model.now = model.now + Duration::from_millis(500);
    }
}

#[test]
fn two_kinds_do_not_lengthen_each_others_slices() {
    let large = Terms::with_idle_time(75, 75);
    let (mut model, kinds) = (Loop::default(), [(Kind::Freeing, large), (Kind::Indexing, large)]);
    assert_eq!((0..100).map(|_| model.round(&kinds, us(100))).max(), Some(us(300)));
}

#[test]
fn a_share_grows_only_while_an_old_backlog_grows() {
    let (mut model, old, young) = (Loop::default(), Duration::from_secs(5), Duration::from_millis(100));
    assert_eq!(model.ticks(5, young, 1), 25);
    assert_eq!(model.ticks(5, old, -1), 25);
    assert_eq!(model.ticks(1, old, 1), 80);
    assert!(model.percent(&[(Kind::Expiry, EXPIRY)], us(5000)) >= 79);
    assert_eq!(model.ticks(5, old, -1), 80);
    assert_eq!(model.ticks(6, young, 1), 25);
}
