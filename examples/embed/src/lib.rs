//! `EMBED model text...` replies with a vector for each text. docs/modules/embeddings.md explains its use.
//!
//! The server's thread only checks a request and queues it. A worker runs the model, and never takes the server's lock.

mod client;
mod model;
mod options;
mod request;
mod workers;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::OnceLock;

use redis_module::alloc::RedisAlloc;
use redis_module::{
    Context, ContextFlags, RedisError, RedisResult, RedisString, RedisValue, Status, redis_module,
};

use crate::client::Client;
use crate::model::Model;
use crate::options::Options;
use crate::request::Request;
use crate::workers::Workers;

struct State {
    models: Vec<Model>,
    workers: Workers,
}

static STATE: OnceLock<State> = OnceLock::new();

fn embed(context: &Context, words: Vec<RedisString>) -> RedisResult {
    let state = STATE.get().ok_or(RedisError::Str("ERR the module has not started"))?;
    let request = Request::parse(&words, &state.models)?;
    if context.get_flags().intersects(ContextFlags::DENY_BLOCKING | ContextFlags::MULTI | ContextFlags::LUA) {
        return Err(RedisError::Str("ERR EMBED blocks, so it cannot run in a transaction or a script"));
    }
    state.workers.submit(request, Client::block(context));
    Ok(RedisValue::NoReply)
}

fn on_load(context: &Context, arguments: &[RedisString]) -> Status {
    match catch_panic(|| start(arguments)) {
        Ok(()) => Status::Ok,
        Err(cause) => {
            // The crate panics at a NUL in a log line, and a cause can quote a damaged file.
            context.log_warning(&cause.replace(char::is_control, " "));
            Status::Err
        }
    }
}

fn start(arguments: &[RedisString]) -> Result<(), String> {
    let words: Result<Vec<_>, _> = arguments.iter().map(RedisString::try_as_str).collect();
    let options = Options::parse(&words.map_err(|_| "an argument is not UTF-8")?)?;
    let models = options.models.iter().map(Model::load).collect::<Result<_, _>>()?;
    // Threads start last, because the server unmaps the code of a module that fails to load.
    let workers = Workers::start(options.threads, options.queue)?;
    STATE.get_or_init(|| State { models, workers });
    Ok(())
}

/// Redis would unmap the code that the workers run.
fn refuse_unload(_: &Context) -> Status {
    Status::Err
}

/// Turns a panic into an error. A panic that reached the server's C interface would abort the process.
fn catch_panic<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
        Err(text.unwrap_or("a panic without a message").to_owned())
    })
}

redis_module! {
    name: "embed",
    version: 1,
    allocator: (RedisAlloc, RedisAlloc),
    data_types: [],
    init: on_load,
    deinit: refuse_unload,
    commands: [["embed", embed, "readonly", 0, 0, 0, ""]],
}
