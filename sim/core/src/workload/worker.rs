//! The loop of a client that records its calls for the checker of linearizability.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_runtime::Runtime;

use crate::client::Client;
use crate::runtime::SimRuntime;

/// The timeout of a client.
const PATIENCE: Duration = Duration::from_millis(1500);
/// The most rounds over one connection.
pub(super) const ROUNDS_MAX: u64 = 60;

pub(super) async fn connect(address: SocketAddr) -> io::Result<Client> {
    Client::connect(address, PATIENCE).await
}

pub(super) async fn connect_to(address: SocketAddr, db: usize) -> io::Result<Client> {
    let mut client = connect(address).await?;
    if db != 0 && client.call(&["SELECT", &db.to_string()]).await?.as_error().is_some() {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    Ok(client)
}

pub(super) async fn pause(length_us: u64) {
    SimRuntime::sleep(Duration::from_micros(length_us)).await;
    super::pace::skip_rounds().await;
}

/// Declares the type `Worker` of a workload. The workload adds the method `round`, which sends calls over a
/// connection and records them. Between two rounds the client pauses for at most `think_max_us`.
macro_rules! declare_worker {
    (think_max_us: $think_max_us:expr) => {
        /// A client that works until `stop` is set.
        #[derive(Debug)]
        pub struct Worker {
            /// The node's address.
            pub address: std::net::SocketAddr,
            /// The recorder for its operations.
            pub recorder: $crate::workload::Recorder,
            /// Its own random numbers.
            pub random: $crate::random::Random,
            /// Set to make it stop.
            pub stop: std::rc::Rc<std::cell::Cell<bool>>,
            /// Number of calls, or pipelines, that were answered completely.
            pub rounds: std::rc::Rc<std::cell::Cell<u64>>,
        }

        impl Worker {
            /// Works until `stop` is set. A connection that fails is replaced by a new one.
            pub async fn work(self) {
                self.work_in(0).await
            }

            /// [`Worker::work`] in another database.
            #[doc(hidden)]
            pub async fn work_in(mut self, db: usize) {
                while !self.stop.get() {
                    if let Ok(client) = $crate::workload::worker::connect_to(self.address, db).await {
                        // Any error just ends this connection.
                        let _ = self.use_connection(client).await;
                    }
                    $crate::workload::worker::pause(1000 + self.random.below($think_max_us)).await;
                }
            }

            async fn use_connection(&mut self, mut client: $crate::client::Client) -> std::io::Result<()> {
                let number = self.recorder.new_client();
                for _ in 0..1 + self.random.below($crate::workload::worker::ROUNDS_MAX) {
                    if self.stop.get() {
                        return Ok(());
                    }
                    self.round(number, &mut client).await?;
                    self.rounds.set(self.rounds.get() + 1);
                    $crate::workload::worker::pause(self.random.below($think_max_us)).await;
                }
                Ok(())
            }
        }
    };
}
pub(super) use declare_worker;
