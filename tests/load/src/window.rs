//! The time in which requests count. Another program can mark it, to measure only during a save.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

#[derive(Default)]
pub struct Window {
    start: OnceLock<Instant>,
    end: OnceLock<Instant>,
}

impl Window {
    pub fn from_now_on() -> Arc<Self> {
        Arc::new(Self { start: Instant::now().into(), end: OnceLock::new() })
    }

    /// From the first line of standard input to its end.
    pub fn from_input() -> Arc<Self> {
        let window = Arc::new(Self::default());
        let marked = window.clone();
        std::thread::spawn(move || {
            for _ in io::stdin().lines().map_while(Result::ok) {
                marked.start.get_or_init(Instant::now);
            }
            marked.end.get_or_init(Instant::now);
        });
        window
    }

    pub fn has_begun(&self, at: Instant) -> bool {
        self.start.get().is_some_and(|start| *start <= at)
    }

    pub fn has_ended(&self, at: Instant) -> bool {
        self.end.get().is_some_and(|end| *end <= at)
    }
}
