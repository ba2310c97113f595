//! The group as one connection sees it: a log, and the sessions of the present primary.

use seawall_base::injected;
use seawall_ha::proxy::{
    Acknowledgements, Flags, LinkName, LinkReader, Note, Registration, Table, Unlogged, write_frames,
};

const NAME: LinkName = LinkName { proxy: 1, connection: 1 };

/// An atomic batch.
#[derive(Clone, Debug)]
struct Batch {
    increments: bool,
    note: Option<Vec<u8>>,
}

#[derive(Clone, Debug)]
struct Session {
    link: usize,
    reader: LinkReader,
    unlogged: Unlogged,
}

#[derive(Clone, Debug, Default)]
pub struct Group {
    log: Vec<Batch>,
    pub committed: usize,
    sessions: Vec<Session>,
}

impl Group {
    pub fn len(&self) -> usize {
        self.log.len()
    }

    /// The value at the primary.
    pub fn counter(&self) -> u8 {
        self.log.iter().filter(|batch| batch.increments).count() as u8
    }

    fn table(&self) -> Table {
        let (mut table, registration) =
            (Table::default(), Registration { token_hash: vec![], group: vec![], timeout_ms: 1 });
        table.apply(Note::Register { proxy: NAME.proxy, registration, messages: 0 });
        self.log
            .iter()
            .filter_map(|batch| Note::parse(batch.note.as_ref()?))
            .for_each(|note| table.apply(note));
        table
    }

    /// The next primary has the first so many batches.
    pub fn fail_over(&mut self, batches: usize) {
        self.log.truncate(batches);
        self.sessions.clear();
    }

    pub fn release(&mut self, position: u64) {
        let mut list = Vec::new();
        Acknowledgements::write(&mut list, NAME.connection, position);
        let note = Note::Release { proxy: NAME.proxy, list: Acknowledgements(&list) };
        self.log.push(Batch { increments: false, note: Some(note.text()) });
    }

    pub fn has_session(&self, link: usize) -> bool {
        self.sessions.iter().any(|session| session.link == link)
    }

    /// Returns the remembered frames. `None` if the connection cannot go on.
    pub fn attach(&mut self, link: usize, received: u64) -> Option<Vec<u8>> {
        self.sessions.retain(|_| injected!("old-session-runs-on"));
        let frames = self.table().remembered(NAME, received)?.to_vec();
        let unlogged = Unlogged::new(received, received + frames.len() as u64);
        self.sessions.push(Session { link, reader: LinkReader::default(), unlogged });
        Some(frames)
    }

    /// Runs the requests among these bytes, if the link still has a session. Returns their frames.
    pub fn run(&mut self, link: usize, bytes: &[u8]) -> Vec<Vec<u8>> {
        let Some(at) = self.sessions.iter().position(|session| session.link == link) else {
            return Vec::new();
        };
        let (session, mut requests) = (&mut self.sessions[at], Vec::new());
        let input = session.reader.read(bytes, &mut requests).expect("the relay writes valid frames");
        session.unlogged.acknowledge(input.acknowledged);
        requests.into_iter().map(|request| self.answer(at, request == b'w')).collect()
    }

    fn answer(&mut self, at: usize, increments: bool) -> Vec<u8> {
        let mut frame = Vec::new();
        write_frames(&mut frame, Flags::ANSWERS, &[self.counter() + u8::from(increments)], &[]);
        let unlogged = &mut self.sessions[at].unlogged;
        let acknowledged = unlogged.acknowledged();
        match increments {
            true => unlogged
                .push_logged(&frame, |start, bytes| log_write(&mut self.log, acknowledged, start, bytes)),
            false => unlogged.push(&frame),
        }
        frame
    }
}

fn log_write(log: &mut Vec<Batch>, acknowledged: u64, start: u64, bytes: &[u8]) {
    let acknowledged = if injected!("release-before-acknowledgement") { start } else { acknowledged };
    let note = Some(Note::Frames { name: NAME, acknowledged, start, is_incomplete: false, bytes }.text());
    match injected!("note-in-own-batch") {
        true => log.extend([Batch { increments: true, note: None }, Batch { increments: false, note }]),
        false => log.push(Batch { increments: true, note }),
    }
}
