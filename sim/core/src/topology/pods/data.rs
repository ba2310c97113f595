//! Procedures that change a server's data: restores, leftover files and FLUSHALL.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_checker::loss::Kept;
use seawall_runtime::Runtime;

use super::{Done, Pods, REPLY_MAX, name, retry};
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::file_copies::{Files, NODES_CONF, REDIS_CONF};
use crate::invariant::operated::Fact;
use crate::runtime::SimRuntime;
use crate::session::words;

impl Pods {
    pub(super) fn files(&self, node: Number) -> Files {
        Files::of(self.sim(), self.machine(node))
    }

    /// Adds a line to the configuration file of a server that does not run.
    pub(super) fn add_line(&self, node: Number, line: &str) {
        self.files(node).only(&[REDIS_CONF]).with_line(REDIS_CONF, line).put(self.sim(), self.machine(node));
    }

    /// Restarts a server with its first configuration file, and with these files.
    pub(super) async fn reset_server(&self, node: Number, first: &Files) {
        self.stop(node).await;
        // A server without the file gets the first one.
        self.files(node).without(&[REDIS_CONF]).replace_all(self.sim(), self.machine(node));
        first.put(self.sim(), self.machine(node));
        self.start(node);
    }

    /// Stops a pod, and copies its files to a spare machine, which gets its host name too.
    pub(super) async fn move_to_spare(&self, node: Number) -> Result<Number, String> {
        let new = self.take_spare()?;
        self.switch_off(node).await;
        self.files(node).replace_all(self.sim(), self.machine(new));
        self.deployment().pass_name(node, new);
        Ok(new)
    }

    /// Puts a server's files aside, and restarts it with them after `after`. Later files with other names stay.
    pub(super) async fn leave_files(&self, node: Number, after: Duration) -> Done {
        self.order(node, &["SAVE"]).await?;
        let (old, was_primary) =
            (self.files(node).without(&[REDIS_CONF]).with_temporary(), self.is_primary(node));
        SimRuntime::sleep(after).await;
        // As the replica of its own replica it would leave its shard without a primary. `reset-server` can do that.
        let old = if was_primary || self.is_replica(node) { old } else { old.without(&[NODES_CONF]) };
        self.stop(node).await;
        old.put(self.sim(), self.machine(node));
        self.shared.restart(node, Kept::Nothing);
        Ok("started with its earlier files".into())
    }

    /// Makes a backup of a server, and restarts it with that after `after`. Only the backup has the key `marker`.
    /// A new deployment needs the commands of `setup` before it takes keys.
    pub(super) async fn restore(
        &self,
        node: Number,
        marker: &str,
        setup: &[&[&str]],
        after: Duration,
    ) -> Done {
        let backup = self.make_backup(node, marker, setup).await?;
        SimRuntime::sleep(after).await;
        let (is_primary, is_replica) = (self.is_primary(node), self.is_replica(node));
        self.stop(node).await;
        self.files(node).only(&[REDIS_CONF, NODES_CONF]).replace_all(self.sim(), self.machine(node));
        backup.put(self.sim(), self.machine(node));
        self.shared.restart(node, Kept::Nothing);
        if is_replica {
            return Ok("started with the backup, as a replica".into());
        }
        let effects = vec![Effect::Append { key: marker.into(), element: b"backup".into() }];
        // No client has written it, and the loss meter must know where it comes from.
        self.shared.ledger.borrow_mut().begin(u32::MAX, node as u32, effects.clone(), self.shared.now());
        // A server that another fault had ended may come back in either role.
        if is_primary {
            let name = "the restored backup".into();
            self.record.order(Fact { name, effects, is_there: true, at: self.shared.now() });
        }
        Ok("started with the backup".into())
    }

    /// A server on a spare machine writes the file, so that it has nothing of this deployment's replication.
    async fn make_backup(&self, node: Number, marker: &str, setup: &[&[&str]]) -> Result<Files, String> {
        let other = self.take_spare()?;
        self.sim().restart(self.machine(other));
        let written = self.write_backup(node, other, marker, setup).await;
        self.sim().power_loss(self.machine(other));
        written.map(|()| self.files(other).without(&[REDIS_CONF, NODES_CONF]))
    }

    async fn write_backup(
        &self,
        from: Number,
        to: Number,
        marker: &str,
        setup: &[&[&str]],
    ) -> Result<(), String> {
        for command in setup.iter().copied().chain([&["SADD", marker, "backup"][..]]) {
            retry(async || self.order(to, command).await).await?;
        }
        copy_keys(from, to).await.map_err(|e| format!("the backup of {}: {e}", name(from)))?;
        self.order(to, &["SAVE"]).await.map(drop)
    }

    /// Deletes all keys of a primary.
    pub(super) async fn flush(&self, node: Number) -> Done {
        let ledger = &self.shared.ledger;
        let is_its =
            |write: &&seawall_checker::loss::Write| write.node == node as u32 && write.acknowledged.is_some();
        let last = ledger.borrow().writes().iter().rfind(is_its).map(|write| write.effects.clone());
        // To the loss meter it is a restart without data, at some moment between the request and its reply.
        let forget = || ledger.borrow_mut().restarted(node as u32, Kept::Nothing, self.shared.now());
        forget();
        let flushed = self.order(node, &["FLUSHALL"]).await;
        forget();
        flushed?;
        if let Some(effects) = last {
            let name = "the effect of FLUSHALL".into();
            self.record.order(Fact { name, effects, is_there: false, at: self.shared.now() });
        }
        Ok("lost all its keys".into())
    }
}

async fn copy_keys(from: Number, to: Number) -> io::Result<()> {
    let mut source = Client::connect(address(from), REPLY_MAX).await?;
    let mut target = Client::connect(address(to), REPLY_MAX).await?;
    let keys = source.call(&["KEYS", "*"]).await?;
    for key in keys.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes) {
        let key = String::from_utf8_lossy(key);
        // A key that has expired or moved meanwhile has no dump.
        let Some(dump) = source.call(&["DUMP", &key]).await?.as_bytes().map(<[u8]>::to_vec) else { continue };
        target.send(&[[words(&["RESTORE", &key, "0"]), vec![dump], words(&["REPLACE"])].concat()]).await?;
        if let Some(error) = target.receive().await?.as_error() {
            return Err(io::Error::other(String::from_utf8_lossy(error)));
        }
    }
    Ok(())
}
