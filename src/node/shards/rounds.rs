//! Finishes a long read, and asks the other shards whenever it has a question.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Decoder;
use seawall_engine::Failure;
use seawall_engine::session::SessionHandle;
use seawall_engine::shards::{Shard, ShardQuery};
use seawall_engine::state::Answer;
use seawall_runtime::Runtime;

use super::links::{failure, keep, refused, replies, send_all, wait_for_commit};
use crate::clock::now;
use crate::long_read::repeat;
use crate::peer::Connection;
use crate::shared::Shared;

/// Lets the nodes agree on the owners of slots before a read starts again.
const RESTART_DELAY: Duration = Duration::from_millis(100);
/// How often it is checked whether a silent shard is worth waiting for.
const RECHECK: Duration = Duration::from_millis(500);
const SILENCE_MAX: Duration = Duration::from_secs(120);

/// Finishes the read, and adds its reply.
pub(crate) async fn finish<R: Runtime>(shared: &Rc<Shared<R>>, client: SessionHandle, output: &mut Vec<u8>) {
    let mut read = Read { shared, client, output, is_complete: false };
    while !read.is_complete {
        let query = shared.engine.borrow_mut().begin_round(client, now::<R>());
        match query {
            Some(query) => Box::pin(read.round(&query)).await,
            None => read.step().await,
        }
    }
}

struct Read<'a, R: Runtime> {
    shared: &'a Rc<Shared<R>>,
    client: SessionHandle,
    output: &'a mut Vec<u8>,
    is_complete: bool,
}

impl<R: Runtime> Read<'_, R> {
    async fn step(&mut self) {
        repeat(self.shared, self.client, |engine| {
            self.is_complete = engine.step_long_read(self.client, self.output);
            true
        })
        .await;
    }

    async fn round(&mut self, query: &ShardQuery) {
        let answers = self.gather(query).await;
        let starts_again = self.shared.engine.borrow_mut().end_round(self.client, answers, now::<R>());
        if starts_again {
            R::sleep(RESTART_DELAY).await;
        }
    }

    async fn gather(&mut self, query: &ShardQuery) -> Result<Vec<Answer>, Failure> {
        if self.shared.engine.borrow().is_write(query) {
            wait_for_commit(self.shared).await?;
        }
        let (asked, mut answers) = (send_all(self.shared, query, 0).await?, Vec::new());
        while !self.is_complete && !self.is_waiting() {
            self.step().await;
        }
        for (shard, connection) in asked.into_iter().filter(|_| !self.is_complete) {
            answers.push(self.answer(shard, connection).await?);
        }
        Ok(answers)
    }

    fn is_waiting(&self) -> bool {
        self.shared.engine.borrow_mut().awaits_round(self.client)
    }

    async fn answer(&self, shard: &Shard, mut connection: Connection<R>) -> Result<Answer, Failure> {
        let count = |part: &[u8]| self.shared.engine.borrow_mut().count_round_reply(self.client, part);
        let (usual, mut decoder) =
            (std::mem::replace(&mut connection.timeout, SILENCE_MAX), Decoder::default());
        let replies = self
            .while_alive(shard, replies(self.shared, shard, &mut connection, &mut decoder, &count))
            .await?;
        connection.timeout = usual;
        keep(self.shared, shard, 0, connection);
        Answer::of_replies(replies).map_err(|refusal| refused(shard, refusal))
    }

    /// A shard may work for long without a word. The bus or the hints tell whether it is still there.
    async fn while_alive<T>(
        &self,
        shard: &Shard,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let mut work = std::pin::pin!(work);
        loop {
            if let Ok(result) = R::timeout(RECHECK, &mut work).await {
                return result;
            }
            let is_up =
                self.shared.engine.borrow().live_primaries().iter().any(|it| it.address == shard.address);
            if !is_up || !self.is_waiting() {
                return Err(failure(shard, &"it seems to be down"));
            }
        }
    }
}
