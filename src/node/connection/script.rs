//! A script that runs for long. It runs in time slices, between which other clients are served.
//!
//! Meanwhile no other client can access data. Their requests wait or get `-BUSY`, and they may kill the
//! script. This client's further requests are not read until its script has ended.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Flow;
use seawall_engine::activity::Activity;
use seawall_runtime::Runtime;

use super::Connection;
use crate::clock::now;
use crate::persistence::save_if_due;

/// Duration of a slice in simulations, where the instructions of a script take no time.
const SLICE: Duration = Duration::from_millis(10);

impl<R: Runtime> Connection<R> {
    /// Runs the client's script until it ends. Returns its reply, and how the request ended.
    pub async fn run_script(&mut self) -> (Vec<u8>, Flow) {
        let (mut begun, mut reply) = (R::now(), Vec::new());
        sometimes!("script: is suspended");
        loop {
            if self.shared.faults.simulated_scripts || R::now() == begun {
                R::sleep(SLICE).await;
            } else {
                R::yield_now().await;
            }
            sometimes!("script: is held by a shutdown", !self.shared.may_run(Activity::ScriptSlice));
            self.shared.wait_for(Activity::ScriptSlice).await;
            begun = R::now();
            let flow = self.shared.engine.borrow_mut().resume_script(&mut reply, now::<R>());
            if flow != Flow::Script {
                self.shared.engine.borrow_mut().release_messages();
            }
            self.shared.deliver();
            if flow != Flow::Script {
                return (reply, flow);
            }
        }
    }

    /// Sends the reply of a script that has ended.
    pub async fn end_script(&mut self, reply: Vec<u8>) {
        self.push(reply);
        // Where such scripts follow each other, each tick may fall within one.
        save_if_due(&self.shared);
        self.unparsed = !self.input.is_empty();
        if self.unparsed {
            // The next request may be such a script too. So the reply is sent and other tasks run first.
            self.send_at_once().await;
            R::yield_now().await;
        }
    }
}
