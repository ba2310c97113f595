//! This node in a strong cluster: its connections to other shards. The engine decides what is sent.
//!
//! | file | what it does |
//! |---|---|
//! | `connecting` | opens a connection to a member, and reads replies |
//! | `watching` | gets the reports of one other shard |
//! | `exporting` | sends the requests of a move |
//! | `copying` | sends its keys |
//! | `own_primary` | passes decisions of other shards on, and reads the state for a member without data |
//! | `publishing` | sends published messages |

mod connecting;
mod copying;
mod exporting;
mod own_primary;
mod publishing;
mod watching;

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_ha::cluster::NodeId;
use seawall_runtime::Runtime;

use crate::clock::now;
use crate::shared::Shared;

/// Starts the tasks, if this node is part of a strong cluster.
pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().strong.is_enabled {
        R::spawn(run(shared.clone()));
        R::spawn(exporting::run(shared.clone()));
        R::spawn(publishing::run(shared.clone()));
        if shared.engine.borrow().keeps_only_log() {
            R::spawn(own_primary::follow_state(shared.clone()));
        }
    }
}

async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let [mut watching, mut dropping, mut delivering] = <[Tasks; 3]>::default();
    loop {
        shared.wait_while_frozen().await;
        shared.engine.borrow_mut().update_hints(now::<R>());
        shared.engine.borrow_mut().advance_shard_jobs(now::<R>());
        shared.deliver();
        for shard in watching::shards(&shared.engine.borrow()) {
            watching.ensure::<R, _>(shard, || watching::run(shared.clone(), shard));
        }
        for moved in shared.engine.borrow().due_drops() {
            dropping.ensure::<R, _>(moved.target, || exporting::send_drop(shared.clone(), moved));
        }
        for decision in shared.engine.borrow().strong.undelivered() {
            delivering
                .ensure::<R, _>(decision.moved().source, || own_primary::deliver(shared.clone(), decision));
        }
        let tick = shared.engine.borrow().heartbeat_timeout() / 8;
        _ = R::timeout(tick, shared.slot_job_news.notified()).await;
    }
}

/// At most one task for each other shard. A task has a clone of its entry while it runs.
#[derive(Default)]
struct Tasks(BTreeMap<NodeId, Rc<()>>);

impl Tasks {
    fn ensure<R: Runtime, F: Future<Output = ()> + 'static>(
        &mut self,
        shard: NodeId,
        task: impl FnOnce() -> F,
    ) {
        let entry = self.0.entry(shard).or_default();
        if Rc::strong_count(entry) == 1 {
            let (running, task) = (entry.clone(), Box::pin(task()));
            R::spawn(async move {
                task.await;
                drop(running);
            });
        }
    }
}
