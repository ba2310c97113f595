//! The commands of the control port.

use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::faults::Faults;
use super::frames::Frame;
use super::messages::Reach;
use super::served::Served;
use crate::environment::Status;
use crate::runtime::SimRuntime;
use crate::session::Words;

/// The length of a fault that lasts until HEAL.
const UNTIL_HEAL: Duration = Duration::from_secs(10 * 24 * 3600);
/// HEAL waits at most this long for the deployment to be in order. A sentinel's TILT mode alone takes 30 s.
const HEALING_MAX: Duration = Duration::from_secs(120);
const PERIOD: Duration = Duration::from_millis(20);
/// A fault has taken effect after this time.
const BEGINNING: Duration = Duration::from_millis(2);

const HELP: [&str; 5] = [
    "FAULT fault [for seconds]: injects a fault, such as FAULT kill primary for 5. Without a time it lasts until HEAL",
    "HEAL: ends all faults, also those that are still to come, and replies when the deployment is in order",
    "STATUS: the servers and sentinels, and the faults in force",
    "SHUTDOWN: ends the simulation",
    "PING",
];

/// Executes the commands of the control port.
pub(super) struct Control {
    pub served: Rc<Served>,
    pub faults: Faults,
}

fn simple(text: &str) -> Frame {
    Frame::Line(b'+', text.into())
}

fn lines(all: impl IntoIterator<Item = String>) -> Frame {
    Frame::Aggregate(b'*', all.into_iter().map(|line| simple(&line)).collect())
}

impl Control {
    /// Executes a command.
    pub async fn execute(&self, order: &Words) -> Frame {
        let words: Vec<_> =
            order.iter().map(|word| String::from_utf8_lossy(word).to_ascii_lowercase()).collect();
        let reply = match (words[0].as_str(), &words[1..]) {
            ("fault", [_, ..]) => self.inject(&words[1..].join(" ")).await.map(|fault| simple(&fault)),
            ("heal", []) => self.heal().await.map(|()| simple("OK")),
            ("status", []) => Ok(lines(self.status())),
            ("shutdown", _) => Ok(self.shut_down()),
            ("ping", []) => Ok(simple("PONG")),
            ("help", []) => Ok(lines(HELP.map(String::from))),
            ("hello", version) => Ok(greeting(version == ["3"])),
            _ => {
                Err("the control port knows FAULT fault [for seconds], HEAL, STATUS, SHUTDOWN, PING and HELP"
                    .into())
            }
        };
        reply
            .unwrap_or_else(|why| Frame::Line(b'-', format!("ERR {}", why.replace(['\r', '\n'], " ")).into()))
    }

    fn shut_down(&self) -> Frame {
        self.served.is_over.set(true);
        simple("OK")
    }

    /// Returns the fault with the servers that it has struck.
    async fn inject(&self, text: &str) -> Result<String, String> {
        let (fault, time) =
            text.split_once(" for ").map_or((text, None), |(fault, time)| (fault, Some(time)));
        let seconds = |time: &str| Duration::try_from_secs_f64(time.trim().parse().ok()?).ok();
        let lasting = time.map_or(Some(UNTIL_HEAL), seconds).filter(|lasting| *lasting <= UNTIL_HEAL);
        let lasting =
            lasting.ok_or("after \"for\" comes a number of seconds, as in FAULT kill primary for 5")?;
        let fault = self.faults.begin(&fault.parse()?, lasting)?;
        SimRuntime::sleep(BEGINNING).await;
        Ok(fault.to_string())
    }

    async fn heal(&self) -> Result<(), String> {
        let run = &self.served.run;
        let deadline = run.now() + HEALING_MAX;
        self.faults.heal();
        run.topology.restore_groups(&|| self.faults.revive()).await;
        loop {
            SimRuntime::sleep(PERIOD).await;
            self.faults.revive();
            match run.topology.check_awake().and_then(|()| run.topology.check_order()) {
                Err(_) if run.now() < deadline => {}
                done => return done.map_err(|why| format!("not in order after {HEALING_MAX:?}: {why}")),
            }
        }
    }

    fn status(&self) -> Vec<String> {
        let served = &self.served;
        let describe = |number: usize| {
            let (endpoint, port) = (&served.endpoints[number], served.ports[number]);
            let state = match (served.run.sim.status(endpoint.machine), served.reach(endpoint)) {
                (Status::Ended, _) => "down",
                (Status::Off, _) => "without power",
                (Status::Paused, _) => "paused",
                (_, Reach::Silent) => "cut off",
                _ => "up",
            };
            format!("{} 127.0.0.1:{port} {} {state}", endpoint.name, self.role(number))
        };
        let faults = self.faults.in_force().into_iter().map(|strike| format!("fault {}", strike.fault));
        (0..served.endpoints.len()).map(describe).chain(faults).collect()
    }

    /// What a server takes itself for.
    fn role(&self, number: usize) -> &'static str {
        if self.served.endpoints[number].is_sentinel {
            return "sentinel";
        }
        let role = |is_replica| if is_replica { "replica" } else { "primary" };
        self.served.run.deployment.look(number).map_or("server", |look| role(look.upstream.is_some()))
    }
}

/// Client libraries begin with HELLO. All replies of this port are the same in RESP2 and RESP3.
fn greeting(is_resp3: bool) -> Frame {
    let version = Frame::Line(b':', if is_resp3 { "3" } else { "2" }.into());
    let fields = vec![Frame::bulk("server"), Frame::bulk("seawall-sim"), Frame::bulk("proto"), version];
    Frame::Aggregate(if is_resp3 { b'%' } else { b'*' }, fields)
}
