//! Loads the triggers at each primary, and writes orders in each way in which a write can happen.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::has_library;
use super::order::Order;
use crate::features::clients::{Clients, is_primary, send_once};
use crate::features::is_on;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::session::{Session, Words, words};
use crate::variation::Feature;

const LIBRARY: &str = include_str!("library.lua");
/// With many iterations it is suspended between its writes.
const TWO_WRITES: &str =
    "redis.call('RPUSH', KEYS[1], 1) for i = 1, tonumber(ARGV[1]) do end redis.call('RPUSH', KEYS[1], 2)";
const ABORTED: &str = "redis.call('RPUSH', KEYS[1], 1) error('after a write')";
const START_TIMER: &str = "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then redis.call('RPUSH', KEYS[2], ARGV[1]) end";
const ALLOWS_OOM: &str = "#!lua flags=allow-oom\nredis.call('RPUSH', KEYS[1], 1)";

const LOAD_PERIOD: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_millis(400);
/// An order that is excused soon makes room for another. Old ones are deleted, since checks read all data.
const NEW_ORDER_PERCENT: u64 = 10;
const ORDERS_MAX: usize = 4;

struct Writer {
    random: Random,
    session: Session,
    /// For requests that block.
    waiting: Session,
    orders: VecDeque<Order>,
}

pub(in crate::features) async fn work(clients: Clients) {
    SimRuntime::spawn(keep_library_loaded(clients.clone()));
    let (random, orders) = (clients.sim.random("orders", 0), VecDeque::new());
    let mut writer = Writer { random, orders, session: clients.session(), waiting: clients.session() };
    loop {
        clients.pause(&mut writer.random, PAUSE_MAX).await;
        if writer.orders.is_empty() || writer.random.percent(NEW_ORDER_PERCENT) {
            writer.add_order(clients.tags).await;
        }
        writer.write().await;
    }
}

/// A write of a new order that a server takes although its memory is full. `None` in a run without triggers.
pub(crate) fn write_above_maxmemory(tag: &str, number: u64) -> Option<Words> {
    is_on(Feature::Triggers).then(|| words(&["EVAL", ALLOWS_OOM, "1", &Order::new(tag, number).key("items")]))
}

/// A failover, a restart and the wild client can each take the library away.
async fn keep_library_loaded(clients: Clients) {
    loop {
        for node in clients.servers_where(|it| is_primary(it) && !has_library(it) && (clients.may_send)()) {
            send_once(node, &[words(&["FUNCTION", "LOAD", LIBRARY])]).await;
        }
        SimRuntime::sleep(LOAD_PERIOD).await;
    }
}

impl Writer {
    async fn add_order(&mut self, tags: &[&str]) {
        self.orders.push_front(Order::new(self.random.pick(tags), self.random.below(1 << 32)));
        if let Some(oldest) = self.orders.remove(ORDERS_MAX) {
            let delete = ["DEL".into()].into_iter().chain(oldest.keys()).map(String::into_bytes).collect();
            self.session.request(oldest.key("").as_bytes(), &[delete]).await;
        }
    }

    async fn write(&mut self) {
        let any = self.random.below(self.orders.len() as u64) as usize;
        let order = self.orders[self.random.pick(&[0, any])].clone();
        let mut commands = Vec::from_iter((0..self.random.pick(&[1, 1, 2, 4])).map(|_| self.command(&order)));
        match self.random.below(6) {
            0 => return self.serve_blocked_client(&order).await,
            1 | 2 => commands = [vec![words(&["MULTI"])], commands, vec![words(&["EXEC"])]].concat(),
            _ => {}
        }
        self.session.request(order.key("").as_bytes(), &commands).await;
    }

    fn command(&mut self, order: &Order) -> Words {
        let (items, timer, value) =
            (order.key("items"), order.key("timer"), self.random.below(1000).to_string());
        let ttl_ms = self.random.pick(&["1", "20", "300", "2000"]);
        match self.random.below(40) {
            0 => words(&["RPUSH", &order.key("endless"), &value]),
            1 => words(&["EVAL", TWO_WRITES, "1", &items, "5000"]),
            2 => words(&["FUNCTION", "LOAD", "REPLACE", LIBRARY]),
            3..6 => words(&["RPUSH", &order.key("failing"), &value]),
            6..8 => words(&["EVAL", ABORTED, "1", &items]),
            8..12 => words(&["EVAL", TWO_WRITES, "1", &items, "0"]),
            12..22 => words(&["EVAL", START_TIMER, "2", &timer, &order.key("timers"), &value, ttl_ms]),
            22..27 => words(&["GET", &timer]),
            _ => words(&["RPUSH", &items, &value]),
        }
    }

    async fn serve_blocked_client(&mut self, order: &Order) {
        let queue = order.key("queue");
        let take = [words(&["BLMOVE", &queue, &order.key("taken"), "LEFT", "RIGHT", "0.2"])];
        let push = async {
            SimRuntime::sleep(Duration::from_millis(self.random.below(30))).await;
            self.session.request(queue.as_bytes(), &[words(&["RPUSH", &queue, "1"])]).await
        };
        tokio::join!(self.waiting.request(queue.as_bytes(), &take), push);
    }
}
