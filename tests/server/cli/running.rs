//! A program that a test talks to while it runs, through pipes or a pseudo terminal.

use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use nix::pty::{Winsize, openpty};

use crate::addresses::program;
use crate::process::PATIENCE;

pub struct Running {
    child: Child,
    input: Box<dyn Write>,
    output: Receiver<Vec<u8>>,
    unread: String,
}

impl Running {
    pub fn with_pipes(mut command: Command) -> Running {
        let (output, writer) = std::io::pipe().unwrap();
        command.stdin(Stdio::piped()).stdout(writer.try_clone().unwrap()).stderr(writer);
        let mut child = command.spawn().unwrap();
        Running::of(child.stdin.take().unwrap(), output, child)
    }

    /// `setsid` makes it the controlling terminal, so that Ctrl-C is a signal.
    pub fn in_terminal(arguments: &str, home: &Path) -> Running {
        let pair = openpty(&Winsize { ws_row: 50, ws_col: 200, ws_xpixel: 0, ws_ypixel: 0 }, None).unwrap();
        let mut command = super::client("setsid", &format!("--ctty '{}' {arguments}", program()));
        command.env("TERM", "xterm").env("HOME", home).env("TMPDIR", home);
        let (terminal, ours) =
            (|| pair.slave.try_clone().unwrap(), || File::from(pair.master.try_clone().unwrap()));
        Running::of(
            ours(),
            ours(),
            command.stdin(terminal()).stdout(terminal()).stderr(terminal()).spawn().unwrap(),
        )
    }

    fn of(input: impl Write + 'static, mut reader: impl Read + Send + 'static, child: Child) -> Running {
        let ((sender, output), mut buffer) = (channel(), [0; 4096]);
        std::thread::spawn(move || {
            while let Ok(count @ 1..) = reader.read(&mut buffer) {
                let _ = sender.send(buffer[..count].to_vec());
            }
        });
        Running { child, input: Box::new(input), output, unread: String::new() }
    }

    /// Types the keys, waits for these texts in their order, and returns all output up to the last.
    pub fn exchange(&mut self, keys: &str, texts: &[&str]) -> String {
        self.input.write_all(keys.as_bytes()).unwrap();
        texts.iter().map(|text| self.expect(text)).collect()
    }

    pub fn expect(&mut self, text: &str) -> String {
        let deadline = Instant::now() + PATIENCE;
        loop {
            if let Some(at) = self.unread.find(text) {
                return self.unread.drain(..at + text.len()).collect();
            }
            match self.output.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(bytes) => self.unread.push_str(&String::from_utf8_lossy(&bytes)),
                Err(why) => panic!("{why}: no {text:?} in {:?}", self.unread),
            }
        }
    }

    pub fn status_after(mut self, keys: &str) -> Option<i32> {
        self.exchange(keys, &[]);
        let deadline = Instant::now() + PATIENCE;
        while self.child.try_wait().unwrap().is_none() {
            assert!(Instant::now() < deadline, "the program does not end");
            std::thread::sleep(Duration::from_millis(10));
        }
        self.child.wait().unwrap().code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait());
    }
}
