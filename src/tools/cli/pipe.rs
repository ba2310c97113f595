//! `--pipe`: sends the standard input without waiting for replies.
//!
//! The input is not parsed, so the number of its commands is unknown. An ECHO of a random text marks the last reply.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::link::Link;
use super::outcome::{Outcome, Stop, failed, note, print, unreadable};
use crate::replies::printable;

/// The replies are read after each such part, so that they do not pile up in the server.
const PART_BYTES: usize = 16 * 1024;

/// Returns whether all commands have succeeded. A timeout of zero is no limit.
pub fn run(link: &mut Link, timeout: Duration) -> Outcome<bool> {
    let mark = format!("end-of-pipe-{:x}", RandomState::new().hash_one(()));
    let mut pipe = Pipe { link, mark, replies: 0, errors: 0, is_complete: false };
    let ended = pipe.send_input().and_then(|()| pipe.wait_for_mark(timeout));
    if ended.is_err() {
        // A server says why before it closes the connection.
        let _ = (pipe.link.read_arrived(), pipe.count_replies());
    }
    let errors = pipe.errors + u64::from(ended.inspect_err(Stop::report).is_err());
    print(format!("errors: {errors}, replies: {}\n", pipe.replies))?;
    Ok(errors == 0)
}

struct Pipe<'a> {
    link: &'a mut Link,
    mark: String,
    replies: u64,
    errors: u64,
    is_complete: bool,
}

impl Pipe<'_> {
    fn send_input(&mut self) -> Outcome {
        let mut part = vec![0; PART_BYTES];
        while let count @ 1.. = io::stdin().read(&mut part).map_err(unreadable)? {
            self.link.write(&part[..count])?;
            self.link.read_arrived()?;
            self.count_replies()?;
        }
        // The last line may lack its line break.
        self.link.write(b"\r\n")?;
        self.link.send(&["ECHO", &self.mark])?;
        print("All data transferred. Waiting for the last reply...\n")
    }

    fn wait_for_mark(&mut self, timeout: Duration) -> Outcome {
        let mut heard_at = Instant::now();
        while !self.is_complete {
            if self.link.read()? {
                heard_at = Instant::now();
                self.count_replies()?;
            } else if !timeout.is_zero() && heard_at.elapsed() > timeout {
                return failed(format!("No replies for {} seconds: exiting.", timeout.as_secs_f64()));
            }
        }
        print("Last reply received from server.\n")
    }

    fn count_replies(&mut self) -> Outcome {
        while let Some(reply) = self.link.next_received()? {
            match &reply {
                Value::Bulk(text) if text == self.mark.as_bytes() => self.is_complete = true,
                Value::Push(_) => {}
                _ => self.replies += 1,
            }
            if let Some(why) = reply.as_error() {
                self.errors += 1;
                note(&printable(why));
            }
        }
        Ok(())
    }
}
