//! The prompt. A thread of its own edits the line, so that the session can report a failover meanwhile.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, SyncSender, channel};

use super::line;
use crate::prompt::vocabulary::Vocabulary;
use crate::prompt::{Editor, Interrupt};

pub const PROMPT: &str = "playground> ";

#[derive(Clone)]
pub struct Terminal {
    prompts: Sender<()>,
    printer: Option<Sender<String>>,
    is_editing: Arc<AtomicBool>,
}

impl Terminal {
    /// Sends a line for each prompt. At the end of the input it closes the channel, and ends any wait.
    pub fn start(lines: SyncSender<Result<Vec<u8>, String>>, interrupt: Interrupt) -> io::Result<Terminal> {
        interrupt.catch()?;
        let mut editor = Editor::new(Vocabulary::new(&line::COMMANDS, line::names()), None)?;
        let ((prompts, wanted), is_editing) = (channel(), Arc::new(AtomicBool::new(false)));
        let terminal = Terminal { prompts, printer: editor.printer(), is_editing: is_editing.clone() };
        let edit = move || {
            let read = wanted.iter().map(|()| editor.read(PROMPT).transpose());
            let mut read = read.inspect(|_| is_editing.store(false, Ordering::SeqCst)).map_while(|line| line);
            let _ = read.try_for_each(|line| lines.send(line.map(Vec::from).map_err(|e| e.to_string())));
            interrupt.raise();
        };
        std::thread::Builder::new().spawn(edit).map(|_| terminal)
    }

    pub fn prompt(&self) {
        self.is_editing.store(true, Ordering::SeqCst);
        // If the thread has ended, the channel of lines says so.
        let _ = self.prompts.send(());
    }

    pub fn is_editing(&self) -> bool {
        self.is_editing.load(Ordering::SeqCst)
    }

    /// Prints whole lines above the one that is being edited. Returns whether there is such a line.
    pub fn print_above(&self, text: &str) -> bool {
        self.is_editing() && self.printer.as_ref().is_some_and(|printer| printer.send(text.into()).is_ok())
    }
}
