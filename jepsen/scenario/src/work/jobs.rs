//! A queue of jobs with retries. Producers LPUSH a job until it is accepted. A worker moves a job to a second list
//! with BLMOVE, does it, and acknowledges it with LREM. A script puts jobs back that stay in that list for a lease.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::jobs::Event;

use super::{Connection, Reply, Settings};

/// How often a client sends a job or an acknowledgement, and the pause after a failure.
const TRIES: usize = 3;
const PAUSE: Duration = Duration::from_millis(200);
/// The timeout of BLMOVE, in seconds.
const BLOCK: &str = "0.1";
/// The operations repeat after this number.
const ROUND: u64 = 11;

/// KEYS are the queue, the list of taken jobs, and a hash of the times at which they were first seen there.
const REQUEUE: &str = "
local time, since, overdue = redis.call('TIME'), {}, {}
local now, taken = time[1] * 1000 + math.floor(time[2] / 1000), redis.call('LRANGE', KEYS[2], 0, -1)
for i, job in ipairs(taken) do since[i] = redis.call('HGET', KEYS[3], job) or now end
redis.call('DEL', KEYS[3])
for i, job in ipairs(taken) do
  if now - since[i] < tonumber(ARGV[1]) then
    redis.call('HSET', KEYS[3], job, since[i])
  else
    redis.call('LREM', KEYS[2], 1, job)
    redis.call('RPUSH', KEYS[1], job)
    overdue[#overdue + 1] = job
  end
end
return overdue";

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Queues a job, whose number is that of the operation.
    Produce,
    /// Takes a job, does it, and acknowledges it.
    Work,
    /// Puts overdue jobs back.
    Requeue,
}

impl Step {
    /// The step of the operation with this number. Workers come more often than producers, so queues stay short.
    pub fn of(number: u64) -> Step {
        match number % ROUND {
            0 | 2 | 5 | 7 => Step::Produce,
            10 => Step::Requeue,
            _ => Step::Work,
        }
    }
}

/// The keys of one queue. They are in one hash slot.
struct Queue {
    waiting: String,
    taken: String,
    seen: String,
}

/// Executes the operation with this number.
pub async fn operate(settings: &Settings, connection: &mut impl Connection, number: u64) -> Vec<Event> {
    let queue = Queue::new(number / ROUND % settings.keys);
    match Step::of(number) {
        Step::Produce => queue.produce(settings, connection, number).await,
        Step::Work => queue.work(settings, connection).await.into_iter().collect(),
        Step::Requeue => queue.requeue(settings, connection).await,
    }
}

/// Reads the jobs that are left after this number of operations, taken or not.
pub async fn read_left(
    settings: &Settings,
    connection: &mut impl Connection,
    operations: u64,
) -> Result<BTreeSet<u64>, String> {
    let (queues, mut left) = (settings.keys.min(operations.div_ceil(ROUND)), BTreeSet::new());
    for key in (0..queues).map(Queue::new).flat_map(|queue| [queue.waiting, queue.taken]) {
        match connection.call(&key, &["LRANGE", &key, "0", "-1"]).await {
            Reply::Done(jobs) => left.extend(numbers(&jobs)),
            Reply::Refused | Reply::Unknown => return Err(format!("{key} cannot be read in the end")),
        }
    }
    Ok(left)
}

impl Queue {
    fn new(number: u64) -> Queue {
        let [waiting, taken, seen] =
            ["waiting", "taken", "seen"].map(|part| format!("{{jobs:{number}}}:{part}"));
        Queue { waiting, taken, seen }
    }

    async fn produce(&self, settings: &Settings, connection: &mut impl Connection, job: u64) -> Vec<Event> {
        let mut events = Vec::new();
        for _ in 0..TRIES {
            let reply = connection.call(&self.waiting, &["LPUSH", &self.waiting, &job.to_string()]).await;
            events.extend((reply != Reply::Refused).then_some(Event::Queued(job)));
            if matches!(reply, Reply::Done(_)) && settings.is_confirmed(connection).await {
                events.push(Event::Accepted(job));
                break;
            }
            connection.sleep(PAUSE).await;
        }
        events
    }

    async fn work(&self, settings: &Settings, connection: &mut impl Connection) -> Option<Event> {
        let take = ["BLMOVE", &self.waiting, &self.taken, "RIGHT", "LEFT", BLOCK];
        let Reply::Done(job) = connection.call(&self.waiting, &take).await else { return None };
        let job = number(&job)?;
        connection.sleep(settings.hold).await;
        let done = Event::Done(job, connection.now());
        self.acknowledge(connection, job).await;
        Some(done)
    }

    async fn acknowledge(&self, connection: &mut impl Connection, job: u64) {
        for _ in 0..TRIES {
            match connection.call(&self.taken, &["LREM", &self.taken, "1", &job.to_string()]).await {
                Reply::Done(_) => return,
                Reply::Refused | Reply::Unknown => connection.sleep(PAUSE).await,
            }
        }
    }

    async fn requeue(&self, settings: &Settings, connection: &mut impl Connection) -> Vec<Event> {
        let lease = settings.lease.as_millis().to_string();
        let script = ["EVAL", REQUEUE, "3", &self.waiting, &self.taken, &self.seen, &lease];
        match connection.call(&self.waiting, &script).await {
            Reply::Done(jobs) => numbers(&jobs).map(Event::Queued).collect(),
            Reply::Refused => Vec::new(),
            Reply::Unknown => vec![Event::QueuedUnknown],
        }
    }
}

fn number(job: &Value) -> Option<u64> {
    str::from_utf8(job.as_bytes()?).ok()?.parse().ok()
}

fn numbers(jobs: &Value) -> impl Iterator<Item = u64> {
    jobs.as_values().unwrap_or_default().iter().filter_map(number)
}
