//! Events: what a sentinel tells its clients, its log and the scripts of a group.

use std::rc::Rc;

/// The level at which an event is logged. Warnings also go to the notification script.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Level {
    /// Only in a verbose log.
    Verbose,
    /// Worth knowing.
    Notice,
    /// Something that an operator may have to act on.
    Warning,
}

/// An event. It is published to the channel of its name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The level at which it is logged.
    pub level: Level,
    /// Its name, such as `+sdown`. This is also its channel.
    pub name: &'static str,
    /// The message: what it is about, and details.
    pub text: String,
    /// The group that it concerns, if any.
    pub group: Option<Rc<str>>,
}
