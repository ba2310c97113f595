//! Events of a sentinel: published to subscribers, and logged.

use seawall_ha::sentinel::{Effect, Event, Level, REPORT_CHANNEL};

use crate::Engine;
use crate::clients::pubsub::Space;

impl Engine {
    /// What kind of server this is, in INFO and HELLO.
    pub fn mode(&self) -> &'static str {
        self.config.mode()
    }

    /// What the node has to do for the sentinel, in this order. Events have been published and logged.
    pub fn take_sentinel_effects(&mut self) -> Vec<Effect> {
        let Some(sentinel) = &mut self.sentinel else { return Vec::new() };
        let mut rest = Vec::new();
        for effect in sentinel.take_effects() {
            match effect {
                Effect::Tell(event) => self.tell(&event),
                Effect::Report { level, text, message } => {
                    log(level, &text, None, Some(&message));
                    self.publish(Space::Channels, REPORT_CHANNEL.as_bytes(), message.as_bytes());
                }
                effect => rest.push(effect),
            }
        }
        rest
    }

    fn tell(&mut self, Event { level, name, text, .. }: &Event) {
        log(*level, &format!("{name} {text}"), Some(name), None);
        self.publish(Space::Channels, name.as_bytes(), text.as_bytes());
    }
}

/// `details` is a JSON object.
fn log(level: Level, text: &str, event: Option<&str>, details: Option<&str>) {
    match level {
        Level::Warning => tracing::warn!(log.event = event, log.details = details, "{text}"),
        Level::Notice => tracing::info!(log.event = event, log.details = details, "{text}"),
        Level::Verbose => tracing::debug!(log.event = event, log.details = details, "{text}"),
    }
}
