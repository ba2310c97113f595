//! A client that reads the keys of all owners, at either server. So reads are shared, and keys change while they are
//! read. The reference engine judges its replies.

use std::rc::Rc;

use seawall_base::protocol::client::Value;

use super::Setup;
use super::owner::TIMEOUT;
use super::requests::{Requests, Words, key};
use crate::client::Client;
use crate::deployment::address;
use crate::topology::ask;

const PAUSE_MS_MAX: u64 = 40;

pub(super) async fn work(setup: Rc<Setup>, number: u64) {
    let random = setup.run.sim.random("visitor", number);
    let mut requests = Requests { random, owner: 0, strings: setup.strings, together: 0 };
    setup.repeat(PAUSE_MS_MAX, async || _ = visit(&setup, &mut requests).await).await;
}

async fn visit(setup: &Setup, requests: &mut Requests) -> Option<()> {
    let (node, reads) =
        (requests.random.pick(&[setup.run.shared.primary.get(), 0, 1]), reads(requests, setup.owners));
    let mut client = Client::connect(address(node), TIMEOUT).await.ok()?;
    let Value::Integer(id) = client.call(&["CLIENT", "ID"]).await.ok()? else { return None };
    client.send(&reads).await.ok().filter(|()| !requests.random.percent(10))?;
    if requests.random.percent(15) {
        ask(node, &["CLIENT", "KILL", "ID", &id.to_string()]).await;
    }
    for _ in reads {
        client.receive().await.ok()?;
    }
    Some(())
}

fn reads(requests: &mut Requests, owners: u64) -> Vec<Words> {
    let strings = requests.strings;
    let in_all = |text: &dyn Fn(u64) -> String| Vec::from_iter((0..2 * owners).map(text)).join(";");
    requests.owner = requests.random.below(owners);
    match requests.random.below(60) {
        0 => requests.expand(&in_all(&|db| scan(db, strings))),
        1 => requests.expand(&format!("MULTI;{};EXEC", in_all(&|db| format!("SELECT {db};STRLEN $k")))),
        2..30 => requests.expand("SELECT $d;MGET $s $s $s $s"),
        _ => requests.expand("SELECT $d;GET $s;STRLEN $s;HLEN $h;BITCOUNT $s;LLEN $l;GET $s"),
    }
}

/// Has all strings of a database fetched, by few requests with short replies.
fn scan(db: u64, strings: u64) -> String {
    let keys = Vec::from_iter((0..strings).map(|number| key("s", number)));
    let requests = keys.chunks(8).map(|keys| format!("EVAL_RO return(1) 8 {}", keys.join(" ")));
    format!("SELECT {db};{}", Vec::from_iter(requests).join(";"))
}
