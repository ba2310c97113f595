//! Tests of the policy: its inputs, and the actions that it requests.

use std::time::Duration;

use proptest::prelude::*;
use seawall_base::time::Monotonic;

use super::{Action, AofPolicy, Fsync, Rewrite, Settings, Written};

fn settings(fsync: Fsync) -> Settings {
    Settings { fsync, no_fsync_on_rewrite: false, rewrite_percentage: 100, rewrite_bytes_min: 1 << 40 }
}

fn at(millis: u64) -> Monotonic {
    Monotonic(0) + Duration::from_millis(millis)
}

/// A policy, and its actions since they were last taken, as text. All writes succeed.
struct Script {
    log: AofPolicy,
    shown: Vec<String>,
}

impl Script {
    fn on(fsync: Fsync) -> Script {
        Script { log: AofPolicy::on(at(0), settings(fsync), 100, 100), shown: Vec::new() }
    }

    fn act(&mut self, millis: u64, input: impl FnOnce(&mut AofPolicy, Monotonic, &mut Vec<Action>)) {
        let mut actions = Vec::new();
        input(&mut self.log, at(millis), &mut actions);
        self.execute(millis, actions);
    }

    fn execute(&mut self, millis: u64, actions: Vec<Action>) {
        for action in actions {
            self.shown.push(show(&action));
            if let Action::Write { bytes } = action {
                let mut more = Vec::new();
                self.log.on_written(at(millis), bytes, Written::All, &mut more);
                self.execute(millis, more);
            }
        }
    }

    fn effects(&mut self, millis: u64, bytes: u64) {
        self.act(millis, |log, now, out| log.on_effects(now, bytes, out));
    }

    fn synced(&mut self, millis: u64, ticket: u64, is_good: bool) {
        let result = if is_good { Ok(0) } else { Err("EIO".to_owned()) };
        self.act(millis, |log, now, out| log.on_synced(now, ticket, result, out));
    }

    fn tick(&mut self, millis: u64) {
        self.act(millis, AofPolicy::on_tick);
    }

    fn took(&mut self) -> String {
        std::mem::take(&mut self.shown).join(", ")
    }
}

fn show(action: &Action) -> String {
    match action {
        Action::Write { bytes } => format!("write {bytes}"),
        Action::Sync { ticket } => format!("sync #{ticket}"),
        Action::GoOn => "go on".into(),
        Action::TickAt(at) => format!("tick at {}", (*at - Monotonic(0)).as_millis()),
        Action::CutBack { bytes } => format!("cut back {bytes}"),
        Action::NextFile => "next file".into(),
        Action::Discard { bytes } => format!("discard {bytes}"),
        Action::Acknowledge { through } => format!("ack {through}"),
        Action::StartRewrite(kind) => format!("rewrite {kind:?}"),
        Action::AbandonRewrite => "abandon".into(),
        Action::Refuse { error } => format!("refuse {error}"),
        Action::Accept => "accept".into(),
        Action::Exit { error } => format!("exit {error}"),
    }
}

#[test]
fn one_sync_covers_all_that_came_while_another_ran() {
    let mut script = Script::on(Fsync::Always);
    script.effects(0, 10);
    assert_eq!(script.took(), "write 10, sync #1");
    script.effects(1, 5);
    script.effects(2, 5);
    assert_eq!(script.took(), "write 5, write 5");
    script.synced(3, 1, true);
    assert_eq!(script.took(), "sync #2, ack 10");
    script.synced(4, 2, true);
    assert_eq!(script.took(), "tick at 4, ack 20");
}

#[test]
fn a_sync_that_began_late_covers_what_came_before_it_began() {
    let mut script = Script::on(Fsync::Always);
    script.effects(0, 10);
    script.effects(0, 5);
    script.effects(0, 7);
    script.took();
    script.act(0, |log, now, out| log.on_synced(now, 1, Ok(5), out));
    assert_eq!(script.took(), "sync #2, ack 15");
}

#[test]
fn a_sync_waits_for_those_who_were_just_answered() {
    let mut script = Script::on(Fsync::Always);
    script.effects(0, 90);
    script.effects(1, 10);
    assert_eq!(script.took(), "write 90, sync #1, write 10");
    // The ninety bytes are answered, and their clients will send more. One sync for all is better than one
    // for the ten.
    script.synced(4, 1, true);
    assert_eq!(script.took(), "tick at 6, ack 90");
    script.effects(5, 80);
    assert_eq!(script.took(), "write 80, sync #2");
    script.synced(9, 2, true);
    assert_eq!(script.took(), "tick at 11, ack 180");
    // They send nothing, so the wait ends.
    script.effects(10, 10);
    assert_eq!(script.took(), "write 10");
    script.tick(11);
    assert_eq!(script.took(), "sync #3");
}

#[test]
fn who_is_alone_waits_for_nobody() {
    let mut script = Script::on(Fsync::Always);
    for n in 0..20 {
        script.effects(10 * n, 50 - n);
        assert_eq!(script.took(), format!("write {}, sync #{}", 50 - n, n + 1));
        script.synced(10 * n + 5, n + 1, true);
        script.took();
    }
}

#[test]
fn always_exits_on_any_error() {
    let mut script = Script::on(Fsync::Always);
    script.effects(0, 10);
    script.synced(1, 1, false);
    script.effects(1, 5);
    assert_eq!(script.took(), "write 10, sync #1, cut back 10, exit EIO");
    let mut log = AofPolicy::on(at(0), settings(Fsync::Always), 0, 0);
    let mut out = Vec::new();
    log.on_effects(at(0), 10, &mut out);
    log.on_written(at(0), 10, Written::Part { bytes: 3, error: "ENOSPC".into() }, &mut out);
    assert_eq!(out, [Action::Write { bytes: 10 }, Action::Exit { error: "ENOSPC".into() }]);
}

#[test]
fn a_slow_disk_holds_writes_and_then_replies() {
    let mut script = Script::on(Fsync::EverySecond);
    script.effects(500, 10);
    assert_eq!(script.took(), "write 10, ack 10");
    script.tick(1000);
    script.effects(1100, 5);
    script.effects(2000, 5);
    assert_eq!(script.took(), "sync #1, ack 15, ack 20");
    // Acknowledging stops two seconds after the first byte that is not durable was accepted. Writing starts
    // two seconds after the first byte was held back.
    script.effects(2600, 5);
    assert_eq!(script.took(), "");
    script.tick(3200);
    assert_eq!((script.took(), script.log.delayed_syncs()), ("write 15".into(), 1));
    script.synced(3300, 1, true);
    assert_eq!(script.took(), "sync #2");
    script.synced(3400, 2, true);
    assert_eq!(script.took(), "ack 25");
}

#[test]
fn after_a_failed_sync_all_goes_to_new_files() {
    let mut script = Script::on(Fsync::EverySecond);
    script.effects(500, 10);
    script.tick(1000);
    script.effects(1100, 5);
    script.took();
    script.synced(1200, 1, false);
    assert_eq!(script.took(), "cut back 10, refuse EIO, discard 5, rewrite Fresh");
    script.effects(1300, 5);
    script.tick(5000);
    assert_eq!((script.took(), script.log.collects()), (String::new(), false));
    script.act(5000, |log, now, out| log.on_rewrite_started(now, Rewrite::Fresh, out));
    script.effects(5100, 7);
    // Writes are refused, so these effects are no client's, and hold up no reply.
    assert_eq!(script.took(), "next file, write 7, sync #2, ack 22");
    script.synced(5200, 2, true);
    script.act(5300, |log, now, out| log.on_rewrite_ended(now, Ok(50), out));
    assert_eq!(script.took(), "accept");
    assert_eq!(script.log.sizes(), (57, 57));
}

#[test]
fn a_failed_write_is_tried_again_where_it_ended() {
    let mut log = AofPolicy::on(at(0), settings(Fsync::No), 0, 0);
    let mut out = Vec::new();
    let full = || Written::Part { bytes: 4, error: "ENOSPC".into() };
    log.on_effects(at(0), 10, &mut out);
    log.on_written(at(0), 10, full(), &mut out);
    log.on_tick(at(500), &mut out);
    assert_eq!(log.refusal(), Some("ENOSPC"));
    log.on_tick(at(1000), &mut out);
    log.on_written(at(1000), 6, Written::All, &mut out);
    let shown: Vec<String> = out.iter().map(show).collect();
    assert_eq!(shown, ["write 10", "refuse ENOSPC", "ack 10", "write 6", "accept"]);
}

/// The actions after only a portion of a write was done.
fn portion(log: &mut AofPolicy, millis: u64, wanted: u64, bytes: u64) -> Vec<Action> {
    let mut out = Vec::new();
    log.on_written(at(millis), wanted, Written::Portion { bytes }, &mut out);
    out
}

#[test]
fn a_large_write_is_acknowledged_when_it_is_done() {
    for fsync in [Fsync::EverySecond, Fsync::No] {
        let mut script = Script::on(fsync);
        let mut out = Vec::new();
        script.log.on_effects(at(0), 100, &mut out);
        assert_eq!(out, [Action::Write { bytes: 100 }]);
        assert_eq!(portion(&mut script.log, 0, 100, 40), [Action::GoOn]);
        // Clients that have written nothing need not wait.
        assert!(script.log.spares_readers());
        script.effects(1, 5);
        assert_eq!(script.took(), "");
        assert!(script.log.spares_readers());
        script.act(2, AofPolicy::on_turn);
        assert_eq!(script.took(), "write 65, ack 105");
        assert!(!script.log.spares_readers());
    }
}

#[test]
fn writes_on_another_thread_leave_room_for_the_sync() {
    let (mut log, mut out) = (Script::on(Fsync::EverySecond).log, Vec::new());
    log.on_effects(at(998), 10, &mut out);
    for millis in [999, 1000] {
        assert!(log.delegate_write(at(millis - 1), &mut out).is_some());
        log.on_effects(at(millis), 10, &mut out);
        log.on_delegated_write(at(millis), 10, Written::All, &mut out);
    }
    assert_eq!(log.delegate_write(at(1000), &mut out), None);
    log.on_written(at(1000), 10, Written::All, &mut out);
    let shown: Vec<String> = out.iter().map(show).collect();
    assert_eq!(shown, ["write 10", "write 10", "ack 10", "write 10", "sync #3", "ack 30"]);
}

#[test]
fn what_a_sync_held_up_stays_acknowledged_while_it_is_written() {
    let mut script = Script::on(Fsync::EverySecond);
    script.effects(500, 10);
    script.tick(1000);
    script.effects(1100, 100);
    assert_eq!(script.took(), "write 10, ack 10, sync #1, ack 110");
    let mut out = Vec::new();
    script.log.on_synced(at(1200), 1, Ok(0), &mut out);
    assert_eq!(out, [Action::Write { bytes: 100 }]);
    assert_eq!(portion(&mut script.log, 1200, 100, 40), [Action::GoOn]);
    script.effects(1201, 5);
    assert_eq!(script.took(), "ack 115");
}

#[test]
fn a_rewrite_holds_effects_until_the_file_that_is_left_is_durable() {
    let mut script = Script::on(Fsync::No);
    script.effects(0, 10);
    script.took();
    script.act(1, |log, now, out| log.on_rewrite_started(now, Rewrite::Beside, out));
    script.effects(2, 5);
    assert_eq!(script.took(), "sync #1, ack 15");
    script.synced(3, 1, true);
    assert_eq!(script.took(), "next file, write 5");
    script.act(4, |log, now, out| log.on_rewrite_ended(now, Ok(30), out));
    assert_eq!((script.took().as_str(), script.log.sizes()), ("", (35, 35)));
}

#[test]
fn without_syncs_during_a_rewrite_no_reply_leaves_before_its_write() {
    let mut script = Script::on(Fsync::Always);
    let settings = Settings { no_fsync_on_rewrite: true, ..settings(Fsync::Always) };
    script.log = AofPolicy::on(at(0), settings, 100, 100);
    script.effects(0, 10);
    script.act(1, |log, now, out| log.on_rewrite_started(now, Rewrite::Beside, out));
    script.took();
    script.effects(2, 5);
    assert_eq!(script.took(), "");
    script.synced(3, 1, true);
    assert_eq!(script.took(), "next file, write 5, ack 15");
}

#[test]
fn the_log_is_rewritten_when_it_has_grown() {
    let mut script = Script::on(Fsync::No);
    script.log = AofPolicy::on(at(0), Settings { rewrite_bytes_min: 150, ..settings(Fsync::No) }, 100, 100);
    script.effects(0, 99);
    script.tick(0);
    assert_eq!(script.took(), "write 99, ack 99");
    script.effects(0, 1);
    script.tick(0);
    script.tick(100);
    assert_eq!(script.took(), "write 1, ack 100, rewrite Beside");
    for failures in 1..=3 {
        script.act(200, |log, now, out| log.on_rewrite_ended(now, Err(()), out));
        script.tick(200);
        assert_eq!(script.took(), if failures < 3 { "rewrite Beside" } else { "" });
    }
    script.tick(60_200);
    assert_eq!(script.took(), "rewrite Beside");
}

#[test]
fn no_rewrite_begins_within_a_large_write() {
    let mut script = Script::on(Fsync::No);
    script.log = AofPolicy::on(at(0), Settings { rewrite_bytes_min: 150, ..settings(Fsync::No) }, 100, 100);
    script.log.on_effects(at(0), 1000, &mut Vec::new());
    portion(&mut script.log, 0, 1000, 900);
    script.tick(0);
    assert_eq!(script.took(), "");
    script.act(1, AofPolicy::on_turn);
    script.tick(1);
    assert_eq!(script.took(), "write 100, ack 1000, rewrite Beside");
}

#[test]
fn the_log_is_turned_on_by_a_rewrite_and_off_by_a_sync() {
    let mut script = Script::on(Fsync::Always);
    script.log = AofPolicy::off(settings(Fsync::Always));
    script.act(0, AofPolicy::turn_on);
    script.act(1, |log, now, out| log.on_rewrite_started(now, Rewrite::Fresh, out));
    script.effects(2, 5);
    assert_eq!(script.took(), "rewrite Fresh, next file, write 5, sync #1, ack 5");
    script.act(3, |log, now, out| log.on_rewrite_ended(now, Ok(9), out));
    script.effects(4, 5);
    script.act(5, AofPolicy::turn_off);
    assert_eq!(script.took(), "write 5");
    script.synced(6, 1, true);
    script.synced(7, 2, true);
    assert_eq!(script.took(), "sync #2, ack 10");
    assert!(!script.log.collects());
}

/// A part of the effects, in a file.
struct Piece {
    file: usize,
    from: u64,
    through: u64,
    is_durable: bool,
}

/// A requested sync. It may begin later.
struct Sync {
    ticket: u64,
    file: usize,
    /// Number of pieces when it was requested, and when it began.
    asked: usize,
    begun: usize,
}

/// A simulated node and its disk. They know nothing of the policy's rules.
struct World {
    log: AofPolicy,
    now: u64,
    /// Positions, and when the effects before them were accepted.
    accepted: Vec<(u64, u64)>,
    /// The position behind the last effect of a client's write, as against an expiry while writes are refused.
    last_write: u64,
    acknowledged: u64,
    /// Position of the first pending effect.
    held_from: u64,
    held: u64,
    pieces: Vec<Piece>,
    file: usize,
    unsound: Vec<usize>,
    /// Files of fresh rewrites that are not in force.
    beside: Vec<usize>,
    syncs: Vec<Sync>,
    /// Effects up to this position are in the base that is in force.
    in_base: u64,
    snapshot: u64,
    asked: Option<Rewrite>,
    rewriting: Option<Rewrite>,
    refusing: bool,
    exited: bool,
    write_fails: bool,
    resting: bool,
    /// Writes that another thread has yet to do: ticket, file and length.
    delegated: Vec<(u64, usize, u64)>,
    always: bool,
}

impl World {
    fn new(fsync: Fsync) -> World {
        World {
            log: AofPolicy::on(at(0), settings(fsync), 0, 0),
            now: 0,
            accepted: Vec::new(),
            last_write: 0,
            acknowledged: 0,
            held_from: 0,
            held: 0,
            pieces: Vec::new(),
            file: 0,
            unsound: Vec::new(),
            beside: Vec::new(),
            syncs: Vec::new(),
            in_base: 0,
            snapshot: 0,
            asked: None,
            rewriting: None,
            refusing: false,
            exited: false,
            write_fails: false,
            resting: false,
            delegated: Vec::new(),
            always: fsync == Fsync::Always,
        }
    }

    fn tell(&mut self, input: impl FnOnce(&mut AofPolicy, Monotonic, &mut Vec<Action>)) {
        let mut actions = Vec::new();
        input(&mut self.log, at(self.now), &mut actions);
        self.execute_all(actions);
    }

    fn execute_all(&mut self, actions: Vec<Action>) {
        for action in actions {
            assert!(!self.exited, "{action:?} after the exit");
            self.execute(action);
        }
    }

    fn execute(&mut self, action: Action) {
        match action {
            Action::Write { bytes } => self.begin_write(bytes),
            Action::Sync { ticket } => {
                assert!(!self.is_writing(), "a sync during a write");
                let (file, asked) = (self.file, self.pieces.len());
                self.syncs.push(Sync { ticket, file, asked, begun: asked });
            }
            Action::TickAt(_) => {}
            Action::GoOn => self.resting = true,
            Action::CutBack { bytes } => self.cut_back(bytes),
            Action::NextFile => {
                self.file += 1;
                if self.rewriting == Some(Rewrite::Fresh) {
                    self.beside.push(self.file);
                }
            }
            Action::Discard { bytes } => self.take(bytes),
            Action::Acknowledge { through } => self.check(through),
            Action::StartRewrite(kind) => self.asked = Some(kind),
            Action::AbandonRewrite => (self.asked, self.rewriting) = (None, None),
            Action::Refuse { .. } => self.refusing = true,
            Action::Accept => self.refusing = false,
            Action::Exit { .. } => {
                assert!(self.always);
                self.exited = true;
            }
        }
    }

    fn take(&mut self, bytes: u64) {
        assert!(bytes > 0 && bytes <= self.held);
        self.held -= bytes;
        self.held_from += bytes;
    }

    fn is_writing(&self) -> bool {
        self.delegated.iter().any(|(_, file, _)| *file == self.file)
    }

    fn begin_write(&mut self, bytes: u64) {
        assert!(!self.is_writing(), "two writes at once");
        let mut more = Vec::new();
        match (bytes < 12).then(|| self.log.delegate_write(at(self.now), &mut more)).flatten() {
            Some(ticket) => self.delegated.push((ticket, self.file, bytes)),
            None => {
                let written = self.write(bytes);
                self.log.on_written(at(self.now), bytes, written, &mut more);
            }
        }
        self.execute_all(more);
    }

    fn delegated_write_ends(&mut self) {
        let Some((ticket, file, bytes)) = self.delegated.pop() else { return };
        assert_eq!(self.log.delegated_write() == Some(ticket), file == self.file);
        if file == self.file {
            let written = self.write(bytes);
            self.tell(|log, now, out| log.on_delegated_write(now, bytes, written, out));
        }
    }

    fn write(&mut self, wanted: u64) -> Written {
        assert!(!self.unsound.contains(&self.file), "written after a failed sync");
        let earlier = self.pieces.iter().filter(|piece| piece.file < self.file);
        let fresh = self.rewriting == Some(Rewrite::Fresh);
        let mut lost = earlier.filter(|piece| !piece.is_durable && piece.through > self.in_base);
        assert!(fresh || lost.next().is_none(), "written before what comes first is durable");
        let is_much = !self.write_fails && wanted > 30;
        let bytes = if self.write_fails || is_much { wanted / 2 } else { wanted };
        if bytes > 0 {
            let (from, through) = (self.held_from, self.held_from + bytes);
            self.pieces.push(Piece { file: self.file, from, through, is_durable: false });
            self.take(bytes);
        }
        match bytes == wanted {
            true => Written::All,
            false if is_much => Written::Portion { bytes },
            false => Written::Part { bytes, error: "ENOSPC".into() },
        }
    }

    fn cut_back(&mut self, bytes: u64) {
        assert!(self.unsound.contains(&self.file), "cut, and no sync has failed");
        let of_file = |piece: &&Piece| piece.file == self.file;
        let end = self.pieces.iter().filter(of_file).map(|piece| piece.through).max().unwrap_or(0);
        let mut durable = self.pieces.iter().filter(of_file).filter(|piece| piece.is_durable);
        assert!(durable.all(|piece| piece.through + bytes <= end), "what is durable is cut off");
        let (file, end) = (self.file, end - bytes);
        self.pieces.retain(|piece| piece.file != file || piece.through <= end);
    }

    /// The position up to which everything is durable.
    fn durable(&self) -> u64 {
        let mut end = self.in_base;
        let counts = |piece: &&Piece| piece.is_durable && !self.beside.contains(&piece.file);
        for piece in self.pieces.iter().filter(counts) {
            if piece.from <= end {
                end = end.max(piece.through);
            }
        }
        end
    }

    fn check(&mut self, through: u64) {
        assert!(!self.is_writing() || through <= self.held_from, "acknowledged while it is being written");
        let (durable, releases_write) = (self.durable(), self.acknowledged < self.last_write);
        self.acknowledged = through;
        if self.always {
            assert!(through <= durable, "{through} acknowledged, {durable} durable");
        } else if through > durable && (releases_write || !self.refusing) {
            let oldest = self.accepted.iter().find(|(end, _)| *end > durable).expect("it was accepted").1;
            assert!(self.now - oldest < 2000, "acknowledged at {}, not durable since {oldest}", self.now);
        }
    }

    fn effects(&mut self, bytes: u64) {
        // While writes are refused, effects still come from expired keys.
        if self.refusing && !bytes.is_multiple_of(4) || !self.log.collects() {
            return;
        }
        self.held += bytes;
        self.accepted.push((self.held_from + self.held, self.now));
        if !self.refusing {
            self.last_write = self.held_from + self.held;
        }
        self.tell(|log, now, out| log.on_effects(now, bytes, out));
    }

    fn sync_ends(&mut self, index: usize, is_good: bool) {
        if self.syncs.is_empty() {
            return;
        }
        let Sync { ticket, file, asked, begun } = self.syncs.remove(index % self.syncs.len());
        if is_good && !self.unsound.contains(&file) {
            self.pieces[..begun]
                .iter_mut()
                .filter(|piece| piece.file == file)
                .for_each(|p| p.is_durable = true);
        } else if !is_good {
            self.unsound.push(file);
        }
        let late = self.pieces.get(asked..begun).into_iter().flatten().filter(|piece| piece.file == file);
        let since = late.map(|piece| piece.through - piece.from).sum();
        let result = if is_good { Ok(since) } else { Err("EIO".into()) };
        self.tell(|log, now, out| log.on_synced(now, ticket, result, out));
    }

    /// A sync begins that has waited for a thread.
    fn sync_begins(&mut self) {
        let (file, pieces) = (self.file, self.pieces.len());
        self.syncs.iter_mut().filter(|sync| sync.file == file).for_each(|sync| sync.begun = pieces);
    }

    fn rewrite(&mut self, is_good: bool) {
        if self.rewriting.take().is_some() {
            if is_good {
                self.in_base = self.in_base.max(self.snapshot);
                self.beside.retain(|file| *file != self.file);
            }
            let result = is_good.then_some(10).ok_or(());
            return self.tell(|log, now, out| log.on_rewrite_ended(now, result, out));
        }
        let Some(kind) = self.log.rewrite_kind() else { return };
        self.asked = None;
        self.rewriting = Some(kind);
        self.snapshot = self.log.accepted();
        self.tell(|log, now, out| log.on_rewrite_started(now, kind, out));
    }

    fn event(&mut self, event: u8, number: u64) {
        match event {
            0..=3 => self.effects(number % 20 + 1),
            4 | 5 => self.sync_ends(number as usize, !number.is_multiple_of(8)),
            6 => self.rewrite(!number.is_multiple_of(4)),
            7 => self.write_fails = number.is_multiple_of(4),
            8 => self.go_on(),
            9 => self.sync_begins(),
            10 | 11 => self.delegated_write_ends(),
            _ => {
                self.now += number % 1500;
                self.tell(AofPolicy::on_tick);
            }
        }
    }

    fn go_on(&mut self) {
        if std::mem::take(&mut self.resting) {
            self.tell(AofPolicy::on_turn);
        }
    }

    /// The disk works again. Then the AOF must recover too.
    fn heal(&mut self) {
        self.write_fails = false;
        for _ in 0..100 {
            self.now += 1000;
            self.tell(AofPolicy::on_tick);
            self.delegated_write_ends();
            while self.resting {
                self.go_on();
            }
            while !self.syncs.is_empty() {
                self.sync_ends(0, true);
            }
            if self.rewriting.is_some() || self.asked.is_some() {
                self.rewrite(true);
            }
        }
        assert_eq!((self.log.acknowledged(), self.held, self.refusing), (self.log.accepted(), 0, false));
        assert_eq!(self.log.refusal(), None);
    }
}

proptest! {
    #[test]
    fn no_reply_leaves_before_its_time(
        always: bool,
        events in prop::collection::vec((0..14u8, any::<u64>()), 1..80),
    ) {
        let mut world = World::new(if always { Fsync::Always } else { Fsync::EverySecond });
        for (event, number) in events {
            if !world.exited {
                world.event(event, number);
            }
        }
        if !world.exited {
            world.heal();
        }
    }
}
