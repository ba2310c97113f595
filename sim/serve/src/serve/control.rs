//! The commands of the control port.

use std::rc::Rc;
use std::time::Duration;

use super::environment;
use super::frames::Frame;
use super::messages::Reach;
use super::owners::Owner;
use super::schedule::Schedule;
use super::served::Served;
use super::step::{Start, Step};
use crate::environment::Status;
use crate::session::Words;

const HELP: [&str; 9] = [
    "FAULT fault [for seconds]: injects a fault, such as FAULT kill primary for 5. Without a time it lasts until HEAL",
    "FAULT fault before|after|on command [key] [#count] [for seconds]: such as FAULT lose-reply on LPUSH jobs #2, counted from now",
    "JUMP seconds: lets simulated time pass at once",
    "SIDE server|primary|other|outside: the side of partitions for the new connections of the calling process",
    "ENV: the addresses, as variables of the environment",
    "HEAL: ends all faults, also those that are still to come, and replies when the deployment is in order",
    "STATUS: the servers and sentinels, and the faults in force",
    "SHUTDOWN: ends the simulation",
    "PING",
];

/// Executes the commands of the control port.
pub(super) struct Control {
    pub served: Rc<Served>,
    pub schedule: Rc<Schedule>,
}

fn simple(text: &str) -> Frame {
    Frame::Line(b'+', text.into())
}

fn lines(all: impl IntoIterator<Item = String>) -> Frame {
    Frame::Aggregate(b'*', all.into_iter().map(|line| simple(&line)).collect())
}

impl Control {
    /// Executes a command of this process.
    pub async fn execute(&self, order: &Words, owner: Owner) -> Frame {
        let words: Vec<_> = order.iter().map(|word| String::from_utf8_lossy(word).into_owned()).collect();
        let reply = match (words[0].to_ascii_lowercase().as_str(), &words[1..]) {
            ("fault", [_, ..]) => self.inject(&words[1..].join(" ")).await.map(|fault| simple(&fault)),
            ("jump", [time]) => self.inject(&format!("jump {time}")).await.map(|_| simple("OK")),
            ("side", [side]) => side.parse().and_then(|it| self.served.sides.borrow_mut().choose(owner, it)).map(|()| simple("OK")),
            ("env", []) => Ok(lines(environment::variables(&self.served).iter().map(|(name, it)| format!("{name}={it}")))),
            ("auth", [_, _]) => Ok(simple("OK")),
            ("heal", []) => self.heal().await.map(|()| simple("OK")),
            ("status", []) => Ok(lines(self.status())),
            ("shutdown", _) => Ok(self.shut_down()),
            ("ping", []) => Ok(simple("PONG")),
            ("help", []) => Ok(lines(HELP.map(String::from))),
            ("hello", version) => Ok(greeting(version.first().is_some_and(|it| it == "3"))),
            _ => {
                Err("the control port knows FAULT fault [for seconds], HEAL, JUMP seconds, SIDE side, ENV, STATUS, SHUTDOWN, PING and HELP"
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

    /// Returns the fault with the servers that it has struck, or the step if it begins later.
    async fn inject(&self, text: &str) -> Result<String, String> {
        let step: Step = text.parse()?;
        if step.start != Start::At(Duration::ZERO) {
            return self.schedule.add(step.clone()).map(|()| step.to_string());
        }
        self.schedule.begin(&self.schedule.arm(step)?, None).await.map(|action| action.to_string())
    }

    async fn heal(&self) -> Result<(), String> {
        self.schedule.disarm();
        self.schedule.faults.heal().await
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
            format!("{} {}:{port} {} {state}", endpoint.name, served.options.host(), self.role(number))
        };
        let faults =
            self.schedule.faults.in_force().into_iter().map(|strike| format!("fault {}", strike.fault));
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
