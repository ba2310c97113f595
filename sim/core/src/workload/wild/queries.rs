//! The end of a round of search: queries whose answers are [judged](crate::search), while documents change.

use std::time::Duration;

use seawall_differential::random::Random;
use seawall_runtime::Runtime;

use super::connection::Connection;
use super::modules::search::{KIND, WRITES};
use super::values::long_tailed;
use super::{Options, WildClient, kinds, modules};
use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::search::{Answer, Watch};
use crate::session::{Way, Words, words};
use crate::workload::replicated::Shared;

const QUERIES: usize = 3;
/// For a server that may be paused or cut off.
const TIMEOUT: Duration = Duration::from_millis(300);

/// The action of an episode: one round of search at this server, whatever its role.
#[doc(hidden)]
pub async fn search_at(shared: &Shared, node: Number, seed: u64) {
    let others = kinds().into_iter().filter(|kind| *kind != KIND);
    let options = Options { left_out: others.chain(["settings"]).collect(), ..Options::pausing(TIMEOUT) };
    let mut client = WildClient::new(shared.deployment.sim(), &Way::Fixed(node), options);
    (client.random, client.shared) = (Random::new(seed), Some(shared.clone()));
    client.entries.retain(|entry| entry.has_keys() && entry.name() != "migrate" || entry.kind().is_some());
    _ = SimRuntime::timeout(TIMEOUT, client.round()).await;
}

impl WildClient {
    pub(super) async fn query(&mut self) -> Option<()> {
        for _ in 0..QUERIES {
            let mut watch = Watch::new(self.random.word() >> 1);
            self.ask_during_writes(&mut watch).await?;
            if watch.question.is_approximate() || self.random.percent(30) {
                _ = SimRuntime::timeout(TIMEOUT, self.ask_any_server(&mut watch)).await;
            }
        }
        Some(())
    }

    /// Some writes precede the query in its pipeline. Others come from the second connection meanwhile.
    async fn ask_during_writes(&mut self, watch: &mut Watch) -> Option<()> {
        let (key, before, beside) = (self.values.key(0), self.writes(), [self.writes(), self.writes()]);
        let write = async {
            for writes in beside.iter().filter(|it| !it.is_empty()) {
                self.second.send(0, &key, writes).await?;
            }
            Some(())
        };
        tokio::join!(ask(&mut self.first, &key, before, watch), write).0
    }

    async fn ask_any_server(&mut self, watch: &mut Watch) -> Option<()> {
        let node = self.random.below(self.shared.as_ref()?.deployment.len());
        let before = vec![words(&["READONLY"]), words(&["HELLO", self.random.pick::<&str>(&["2", "3"])])];
        ask(
            &mut Connection::new(&Way::Fixed(node), &super::Options::pausing(Default::default())),
            "",
            before,
            watch,
        )
        .await
    }

    fn writes(&mut self) -> Vec<Words> {
        let has_writes = self.options.read_percent < 100 && self.random.percent(50);
        let count = if has_writes { 2 * long_tailed(10, &mut self.random) } else { 0 };
        let write =
            |_| modules::expand(self.random.pick::<&str>(WRITES), 0, &mut self.values, &mut self.random);
        (0..count).map(write).collect()
    }
}

/// Sends the commands and the question, and reads its cursor to the end. An error is not judged.
async fn ask(
    connection: &mut Connection,
    key: &str,
    mut commands: Vec<Words>,
    watch: &mut Watch,
) -> Option<()> {
    commands.push(watch.question.request());
    watch.begin();
    let ((node, mut replies), mut answer) = (connection.send(0, key, &commands).await?, Answer::default());
    while answer.add(&watch.question, replies.last()?).is_some() {
        if answer.cursor == 0 {
            watch.end(answer);
            break;
        }
        let read = words(&["FT.CURSOR", "READ", watch.question.index(), &answer.cursor.to_string()]);
        replies = connection.send(0, key, &[read]).await.filter(|it| it.0 == node)?.1;
    }
    Some(())
}
