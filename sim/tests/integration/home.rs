//! Runs the program in a directory with a user's files.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it runs the program")]

use std::path::PathBuf;
use std::process::Command;

/// No output may have this text.
const PASSWORD: &str = "hunter2";

/// A directory with a user's files.
pub struct Home(pub PathBuf);

impl Home {
    pub fn new(name: &str) -> Home {
        let home =
            Home(PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id())));
        std::fs::create_dir_all(home.0.join("conf.d")).unwrap();
        home
    }

    pub fn with(self, name: &str, text: impl AsRef<[u8]>) -> Home {
        std::fs::write(self.0.join(name), text).unwrap();
        self
    }

    /// Runs `play` with these words, in which `_` stands for a space. Returns the exit status and all output.
    pub fn play(&self, words: &str) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
        self.run(command.arg("play").args(words.split_whitespace().map(|word| word.replace('_', " "))))
    }

    pub fn read(&self, name: &str) -> String {
        let text = std::fs::read_to_string(self.0.join(name)).unwrap();
        assert!(!text.contains(PASSWORD), "{text}");
        text
    }

    pub fn run(&self, command: &mut Command) -> (i32, String) {
        let output = command.current_dir(&self.0).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!text.contains(PASSWORD), "{text}");
        (output.status.code().unwrap(), text)
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[track_caller]
pub fn assert_says((status, text): &(i32, String), expected: i32, parts: &[&str]) {
    assert_eq!(*status, expected, "{text}");
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in\n{text}"));
}
