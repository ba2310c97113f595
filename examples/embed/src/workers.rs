//! The threads that run the models, and their bounded queue.

use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{Builder, JoinHandle};

use redis_module::RedisError;

use crate::client::Client;
use crate::request::Request;

type Job = (Request, Client);
type Queue = Arc<Mutex<Receiver<Job>>>;

pub struct Workers {
    sender: SyncSender<Job>,
}

impl Workers {
    /// After an error, no thread is left running.
    pub fn start(threads: usize, capacity: usize) -> Result<Self, String> {
        let (sender, receiver) = sync_channel(capacity);
        let queue = Arc::new(Mutex::new(receiver));
        let started: Vec<_> = (0..threads).map(|_| spawn_worker(queue.clone())).collect();
        let Some(error) = started.iter().find_map(|thread| thread.as_ref().err().cloned()) else {
            return Ok(Self { sender });
        };
        drop(sender);
        for thread in started.into_iter().flatten() {
            let _ = thread.join();
        }
        Err(error)
    }

    /// Never waits, since it runs on the server's thread.
    pub fn submit(&self, request: Request, client: Client) {
        let (client, error) = match self.sender.try_send((request, client)) {
            Ok(()) => return,
            Err(TrySendError::Full((_, client))) => (client, "TRYAGAIN the queue of EMBED is full"),
            Err(TrySendError::Disconnected((_, client))) => (client, "ERR the threads of EMBED have ended"),
        };
        client.reply_and_unblock(Err(RedisError::Str(error)));
    }
}

fn spawn_worker(queue: Queue) -> Result<JoinHandle<()>, String> {
    let work = move || {
        while let Some((request, client)) = next_job(&queue) {
            let reply = request.run(|| client.has_left());
            client.reply_and_unblock(reply);
        }
    };
    Builder::new()
        .name("embed".to_owned())
        .spawn(work)
        .map_err(|error| format!("cannot start a thread: {error}"))
}

/// A function of its own, so that the mutex is released before the job runs.
fn next_job(queue: &Queue) -> Option<Job> {
    queue.lock().ok()?.recv().ok()
}
