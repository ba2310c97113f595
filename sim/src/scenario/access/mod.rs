//! Users and permissions change while clients of all kinds work and a replica follows. No client does what the rules in
//! force forbid, and none is refused what they allow.

mod rules;
mod worker;

use std::rc::Rc;

use super::few_nodes::{self, compare, demand};
use super::{Scenario, harness};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::cluster::pass;
use crate::simulation::Simulation;
use rules::Versions;
use worker::Worker;

/// The scenario `access-rules`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "access-rules",
    about: "ACL SETUSER, DELUSER and LOAD, while clients log in, read, write, run scripts and \
        transactions, block and subscribe. Each outcome fits rules that were in force during its \
        request. A replica has the same data.",
    run: |settings| harness::run("access-rules", settings, simulate, few_nodes::judge),
};

const USERS: usize = 2;
const WORKERS: usize = 6;
const CHANGES: usize = 60;
/// The replica's default user may do nothing, which must not keep it from applying the stream.
const LASTING_USERS: &str =
    "user default off\nuser admin on >admin ~* &* +@all\nuser follower on >follower +psync +replconf +ping\n";
const FOLLOWS: &str = "replicaof 10.0.0.1 6379\nmasteruser follower\nmasterauth follower";

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, [u64; 2]) {
    let primary = few_nodes::add(&sim, 1, "aclfile users.acl", bug);
    let replica = few_nodes::add(&sim, 2, &format!("{LASTING_USERS}{FOLLOWS}"), bug);
    sim.set_short_io(0.1);
    sim.change_all_links(|link| link.loss = 0.001);
    let outcome = run(&sim, [primary, replica]).await;
    (outcome, ["allowed", "denied"].map(|name| sim.counted_by_name(name)))
}

async fn run(sim: &Simulation, nodes: [NodeId; 2]) -> Result<(), String> {
    pass(10).await;
    let users: [Rc<Versions>; USERS] = std::array::from_fn(|number| Rc::new(Versions::new(number)));
    load(sim, nodes[0], &users, &mut few_nodes::connect(1).await?).await?;
    let machine = sim.add_node("clients", [10, 0, 1, 1], std::future::pending);
    let start = |number| sim.run_on(machine, Worker::run(sim.clone(), number, users[number % USERS].clone()));
    let workers: Vec<_> = (0..WORKERS).map(start).collect();
    change_rules(sim, nodes, &users).await?;
    for worker in workers {
        worker.await.ok_or("a client has ended")??;
    }
    compare(&mut administrator(1).await?, &mut administrator(2).await?).await
}

async fn administrator(node: u8) -> Result<Client, String> {
    let mut client = few_nodes::connect(node).await?;
    demand(&mut client, "AUTH admin admin").await.map(|_| client)
}

async fn change_rules(
    sim: &Simulation,
    [primary, replica]: [NodeId; 2],
    users: &[Rc<Versions>],
) -> Result<(), String> {
    let (mut random, mut admin) = (sim.random("rules", 0), administrator(1).await?);
    for _ in 0..CHANGES {
        let user = &users[random.below(USERS as u64) as usize];
        let request = user.begin_change(&mut random);
        match random.percent(25) {
            true => load(sim, primary, users, &mut admin).await?,
            false => drop(demand(&mut admin, &request).await?),
        }
        user.end_change();
        if random.percent(5) {
            sim.reset_connections(primary, replica);
            demand(&mut admin, "ACL SAVE").await.and(demand(&mut admin, "ACL LOAD").await)?;
        }
        pass(random.below(80)).await;
    }
    Ok(())
}

async fn load(
    sim: &Simulation,
    node: NodeId,
    users: &[Rc<Versions>],
    admin: &mut Client,
) -> Result<(), String> {
    let text = LASTING_USERS.to_owned() + &users.iter().filter_map(|user| user.line()).collect::<String>();
    sim.write_file(node, "users.acl".as_ref(), text.as_bytes()).map_err(|e| e.to_string())?;
    demand(admin, "ACL LOAD").await.map(drop)
}
