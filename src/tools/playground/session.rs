//! Starts the deployment, and runs one line of the input after the other.

use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use super::addresses::{Addresses, Port};
use super::child::{Launcher, log_tail};
use super::config::Settings;
use super::forming::Forming;
use super::input::{Input, Next};
use super::line::{self, Change, Command, HELP, Name, resolve};
use super::nodes::Nodes;
use super::observe::{self, Observers};
use super::plan::{GROUP_NAME, NodeId, Plan, TIMEOUT, Topology};
use super::report::Reporter;
use super::requests::{self, Client, Request};
use super::samples::Samples;
use super::screen::{Screen, Tone};
use super::settling::{self, Unsettled};
use super::tools::{self, Console};
use super::view::{Node, View};
use super::writer::Writer;
use super::{changes, regions, sidecar, status};

const TICK: Duration = Duration::from_millis(50);
/// The nodes count as settled when they have looked so for this long. A failover by command begins within it.
const CALM: Duration = Duration::from_millis(400);
/// Enough for the 30 s of a sentinel's TILT mode, and some elections on a busy machine.
const SETTLING_MAX: Duration = Duration::from_secs(90);
const NO_SAMPLES: &str = "There are no sample data, since the playground was started with --empty.";
const LOG_LINES: usize = 20;

pub struct Session {
    /// Before the nodes, so they are killed before the directory is removed.
    observers: Option<Observers>,
    console: Console,
    nodes: Nodes,
    samples: Option<Samples>,
    plan: Plan,
    reporter: Reporter,
    client: Client,
    input: Input,
    screen: Screen,
}

/// The start.
impl Session {
    pub fn new(plan: Plan, server: Option<PathBuf>, observes: bool, input: Input) -> Result<Session, String> {
        let (addresses, reservation) = Addresses::reserve()?;
        let collector = observes.then(|| observe::collector(addresses)).flatten();
        let settings =
            Settings { topology: plan.topology, addresses, is_own_server: server.is_none(), collector };
        let nodes = Nodes::new(Launcher::new(reservation)?, settings, server);
        let writers = Writer::start_all(&plan, &nodes.settings, &nodes.view)
            .map_err(|e| format!("Cannot start the client: {e}"))?;
        let observers = observes.then(|| Observers::start(&nodes.launcher, addresses, &plan)).transpose()?;
        let (reporter, client) = (Reporter::new(writers, addresses), Client::new(addresses));
        Ok(Session {
            observers,
            console: Console::default(),
            nodes,
            samples: None,
            plan,
            reporter,
            client,
            screen: Screen::new(input.terminal.clone()),
            input,
        })
    }

    pub fn run(mut self, has_samples: bool) -> Result<(), String> {
        self.screen.line(&format!("Starting {}.", self.plan.description()));
        let ended = self.start(has_samples).and_then(|()| self.take_lines());
        self.screen.clear();
        ended
    }

    fn start(&mut self, has_samples: bool) -> Result<(), String> {
        let (view, addresses) = (self.nodes.view.clone(), self.nodes.settings.addresses);
        let mut forming = Forming::new(&mut self.nodes, &self.input.interrupt);
        forming.start(&self.plan)?;
        let view = || view.lock().clone();
        wait_until_ready(&mut forming, view, &self.reporter)?;
        if has_samples {
            let load = |_: &mut Forming| Samples::load(&view(), addresses).map_err(|e| e.to_string());
            self.samples = Some(forming.repeat("the sample data (--empty leaves them out)", load)?);
            wait_until_ready(&mut forming, view, &self.reporter)?;
        }
        self.update_observers()?;
        self.reporter.reset(&self.take_view());
        self.print_welcome();
        Ok(())
    }

    fn print_welcome(&mut self) {
        self.screen.line("");
        self.print_status();
        self.samples.iter().for_each(|samples| self.screen.field("data", Tone::Plain, &samples.summary()));
        self.screen.line("");
        self.screen.line(first_step(self.plan.topology));
    }

    fn print_status(&mut self) {
        let (view, settings) = (self.view(), &self.nodes.settings);
        status::print(&view, settings, &self.screen);
        self.screen.line("");
        let direct = direct_connection(&view, settings.addresses);
        if settings.has_sidecar() {
            let url = sidecar::url(settings.addresses);
            self.screen.field("connect", Tone::Strong, &format!("{url} with any client. This is a sidecar"));
            self.screen.field("members", Tone::Plain, &direct);
        } else {
            self.screen.field("connect", Tone::Plain, &direct);
        }
        self.screen.field("files", Tone::Plain, &self.nodes.launcher.directory.display().to_string());
        self.observers.iter_mut().for_each(|observers| observers.print(&self.screen));
    }

    fn update_observers(&self) -> Result<(), String> {
        let Some(observers) = &self.observers else { return Ok(()) };
        let sidecar = self.nodes.settings.has_sidecar().then_some(NodeId::SIDECAR);
        observers.set_targets(self.view().nodes.into_keys().chain(sidecar))
    }

    /// A copy, so that no thread waits while the session does.
    fn view(&self) -> View {
        self.nodes.view.lock().clone()
    }

    /// A copy, with the events that no later one will have.
    fn take_view(&self) -> View {
        let mut shared = self.nodes.view.lock();
        let view = shared.clone();
        shared.events.clear();
        view
    }
}

/// Commands.
impl Session {
    fn take_lines(&mut self) -> Result<(), String> {
        while let Some(line) = self.next_line()? {
            let command = line::parse(&line);
            let is_last = command == Ok(Some(Command::Quit));
            let done = match command {
                Ok(None) => Ok(()),
                Ok(Some(command)) => self.execute(command),
                Err(problem) => Err(problem),
            };
            match done {
                Err(problem) if self.input.is_interactive => self.screen.note(Tone::Bad, &problem),
                done => done.map_err(|problem| self.input.at_line(&problem))?,
            }
            if is_last {
                break;
            }
        }
        Ok(())
    }

    fn next_line(&mut self) -> Result<Option<Vec<u8>>, String> {
        self.prompt();
        while !self.screen.is_closed() {
            match self.input.next()? {
                Next::Line(line) => {
                    self.accept(&line);
                    return Ok(Some(line));
                }
                Next::Idle if self.input.is_interactive => self.report_news(),
                Next::Idle => {}
                Next::End => break,
            }
        }
        Ok(None)
    }

    /// An earlier Ctrl-C must not end the command in this line.
    fn accept(&self, line: &[u8]) {
        self.input.interrupt.take();
        if line::parse(line) != Ok(None) {
            self.screen.echo(line.trim_ascii());
        }
    }

    fn prompt(&self) {
        if let Some(terminal) = &self.input.terminal {
            self.screen.clear();
            terminal.prompt();
        }
    }

    /// Reports what no fault of the prompt has caused, such as a FAILOVER or a kill from another terminal.
    fn report_news(&mut self) {
        if self.note_ended_nodes() || self.reporter.has_news(&self.view()) {
            self.wait(Duration::ZERO).unwrap_or_else(|problem| self.screen.note(Tone::Bad, &problem));
        }
    }

    fn note_ended_nodes(&mut self) -> bool {
        if let Some(status) = self.nodes.take_ended_sidecar() {
            self.screen
                .note(Tone::Bad, &format!("The sidecar has ended ({status}), so the client cannot write."));
        }
        let ended = self.nodes.take_ended();
        for (id, status) in &ended {
            self.screen.note(Tone::Strong, &format!("{id} has ended ({status}). `log {id}` shows its log."));
        }
        !ended.is_empty()
    }

    fn execute(&mut self, command: Command) -> Result<(), String> {
        self.note_ended_nodes();
        match command {
            Command::Change { change, reports } => return self.change(&change, reports),
            Command::Wait(least) => return self.wait(least),
            Command::Redis { to, words } => return self.send(to, &words),
            Command::Log(name) => return self.print_log(name),
            Command::Doctor => return tools::doctor(&self.nodes, &self.screen, &self.input.interrupt),
            Command::Console => return self.open_console(),
            Command::Samples => self.samples.as_ref().ok_or(NO_SAMPLES)?.print_queries(&self.screen),
            Command::Status => self.print_status(),
            Command::Help => self.screen.note(Tone::Plain, HELP),
            Command::Quit => {}
        }
        Ok(())
    }

    fn open_console(&mut self) -> Result<(), String> {
        self.screen.progress("Waiting for the console.");
        self.screen.note(Tone::Strong, &self.console.new_url(&self.nodes, &self.input.interrupt)?);
        self.screen.note(Tone::Faint, "For another link, type `console` again.");
        Ok(())
    }

    fn change(&mut self, change: &Change, reports: bool) -> Result<(), String> {
        let at = chrono::Utc::now();
        let done = changes::apply(change, &mut self.nodes, &self.screen, &self.input.interrupt)?;
        self.screen.note(Tone::Strong, &done);
        self.reporter.on_fault(at);
        if matches!(change, Change::Add { .. }) {
            self.update_observers()?;
        }
        if reports { self.wait(Duration::ZERO) } else { Ok(()) }
    }

    fn send(&mut self, to: Option<Name>, words: &[Vec<u8>]) -> Result<(), String> {
        let view = self.view();
        let words = &requests::with_address(words, &view, self.nodes.settings.addresses)?;
        let request = Request { words, view: &view, screen: &self.screen, input: &self.input };
        match to {
            Some(name) => self.client.send_to(&resolve(&[name], request.view)?, &request)?,
            None => self.client.send(&request)?,
        }
        if requests::is_replicaof(words) {
            self.wait_for_polls();
        }
        Ok(())
    }

    /// Lets the view catch up, so that `primary` means the right node in the next line.
    fn wait_for_polls(&self) {
        let began = Instant::now();
        let is_old = |_, node: &Node| node.answered_at.is_some_and(|at| at < began);
        while !self.view().select(is_old).is_empty() && !self.input.interrupt.is_raised() {
            thread::sleep(TICK);
        }
    }

    fn print_log(&self, name: Name) -> Result<(), String> {
        for id in resolve(&[name], &self.view())? {
            let lines = log_tail(&self.nodes.directory(id), LOG_LINES);
            let lines = lines.map_err(|e| format!("Cannot read the log of {id}: {e}"))?;
            self.screen.note(Tone::Strong, &format!("The end of the log of {id}:"));
            self.screen.note(Tone::Plain, &lines.join("\n"));
        }
        Ok(())
    }
}

/// Waiting.
impl Session {
    /// Lets time pass, waits until the nodes have settled, and prints the report. It is an error if they neither
    /// settle nor are stuck.
    fn wait(&mut self, least: Duration) -> Result<(), String> {
        let began = Instant::now();
        while began.elapsed() < least && self.tick("the time to pass", began) {}
        // That Ctrl-C was for the time, which leaves the wait for the nodes.
        self.input.interrupt.take();
        let unsettled = self.settle().err();
        let remark = unsettled.as_ref().map(|unsettled| match unsettled {
            Unsettled::Pending(what) => format!("Still waiting for {what}."),
            Unsettled::Stuck(why) => why.clone(),
        });
        self.reporter.print(&self.take_view(), remark.as_deref(), &self.screen);
        match unsettled {
            Some(Unsettled::Pending(_)) if !self.input.interrupt.is_raised() && !self.screen.is_closed() => {
                Err(format!("The nodes have not settled within {} s.", SETTLING_MAX.as_secs()))
            }
            _ => Ok(()),
        }
    }

    fn settle(&mut self) -> Result<(), Unsettled> {
        let began = Instant::now();
        let (mut since, mut needed) = (began, None);
        loop {
            let state = check(&self.view(), &self.reporter, began);
            if std::mem::replace(&mut needed, self.time_to_believe(&state)) != needed {
                since = Instant::now();
            }
            let what = if let Err(Unsettled::Pending(what)) = &state { what } else { "the nodes" };
            let is_over =
                needed.is_some_and(|needed| since.elapsed() >= needed) || began.elapsed() > SETTLING_MAX;
            if is_over || !self.tick(what, began) {
                return state;
            }
        }
    }

    /// Nodes that are stuck get the time to notice the fault, so that the report shows what they do then.
    fn time_to_believe(&self, state: &Result<(), Unsettled>) -> Option<Duration> {
        match state {
            Err(Unsettled::Pending(_)) => None,
            Err(Unsettled::Stuck(_)) if self.plan.topology.fails_over() => Some(TIMEOUT * 5 / 2),
            Err(Unsettled::Stuck(_)) => Some(TIMEOUT * 3 / 4),
            Ok(()) => Some(CALM),
        }
    }

    /// One step of a wait. Returns whether to go on.
    fn tick(&mut self, what: &str, began: Instant) -> bool {
        self.note_ended_nodes();
        let seconds = began.elapsed().as_secs_f64();
        let hint = if self.input.is_interactive && seconds > 6.0 { ". Ctrl-C reports now" } else { "" };
        self.screen.progress(&format!("{seconds:>5.1} s  waiting for {what}{hint}"));
        thread::sleep(TICK);
        !self.input.interrupt.is_raised() && !self.screen.is_closed()
    }
}

/// How to reach the primary without a sidecar.
fn direct_connection(view: &View, addresses: Addresses) -> String {
    let id = view.primary_of(0).unwrap_or(NodeId::FIRST);
    let primary = addresses.public(id, Port::Client);
    let asked = if view.topology == Topology::Sentinel { NodeId::sentinel(1) } else { id };
    let (cluster, sentinels) = match view.topology {
        Topology::Cluster | Topology::StrongCluster => (" -c", String::new()),
        Topology::Sentinel | Topology::Group => (
            "",
            format!(", or ask for `{GROUP_NAME}` at port {}", addresses.public(asked, Port::Sentinel).port()),
        ),
        _ => ("", String::new()),
    };
    format!("seawall cli{cluster} -h {} -p {}{sentinels}", primary.ip(), primary.port())
}

fn wait_until_ready(
    forming: &mut Forming,
    view: impl Fn() -> View,
    reporter: &Reporter,
) -> Result<(), String> {
    let began = Instant::now();
    forming.repeat("the nodes", |_| {
        check(&view(), reporter, began).map_err(|(Unsettled::Pending(it) | Unsettled::Stuck(it))| it)
    })
}

fn check(view: &View, reporter: &Reporter, since: Instant) -> Result<(), Unsettled> {
    match view.topology {
        Topology::Regions => regions::check(view, since)?,
        _ => settling::check(view, since)?,
    }
    settling::first_pending(reporter.writers().map(|writer| writer.check(view, since)))
}

fn first_step(topology: Topology) -> &'static str {
    match topology {
        Topology::Single => {
            "A client writes all the time. Try `SET greeting hello`, `kill node1`, or `help`."
        }
        Topology::Regions => {
            "A client writes in each region. Try `cut us`, `eu INCR n`, `us INCR n`, `heal`, `all GET n`, or `help`."
        }
        _ => "A client writes all the time. Try `kill primary`, `cut primary`, a Redis command, or `help`.",
    }
}
