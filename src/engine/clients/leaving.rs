//! The end of a session.

use super::client::SessionHandle;
use crate::Engine;

impl Engine {
    /// Removes a client whose connection has ended.
    pub fn disconnect(&mut self, client: SessionHandle) {
        if self.sessions[client].monitor {
            self.monitors -= 1;
        }
        self.hosting.on_client(&self.sessions[client], false);
        crate::roles::proxy::upkeep::on_disconnect(self, client);
        self.unsubscribe_all(client);
        self.stop_tracking(client);
        self.stop_waiting(client);
        self.unwatch(client);
        self.replication.replicas.remove(&client);
        self.budget.queues.leave(client);
        self.drop_reading(client);
        self.regions.iter_mut().for_each(|regions| _ = regions.requests.remove(&client));
        if let Some(flex) =
            self.flex.as_mut().filter(|_| !seawall_base::injected!("flex-closed-client-keeps-pins"))
        {
            flex.release(client);
        }
        if let Some(audit) = &mut self.audit {
            audit.give_up_jobs(Some(client), self.sessions[client].active.wall);
        }
        self.woken.retain(|woken| *woken != client);
        self.sessions.close(client);
    }
}
