//! A checked request, which owns its texts so that another thread can answer it.

use redis_module::{RedisError, RedisResult, RedisString, RedisValue};

use crate::model::Model;

/// Bounds the time for which one request occupies a worker.
const TEXTS_MAX: usize = 64;
/// Bounds the memory of a queued request, and the work of the tokenizer.
const BYTES_MAX: usize = 256 * 1024;

pub struct Request {
    model: &'static Model,
    texts: Vec<String>,
}

impl Request {
    pub fn parse(words: &[RedisString], models: &'static [Model]) -> RedisResult<Self> {
        match words {
            [_, name, texts @ ..] if !texts.is_empty() => {
                Ok(Self { model: find_model(name, models)?, texts: copy_texts(texts)? })
            }
            _ => Err(RedisError::WrongArity),
        }
    }

    /// Texts run one by one, so a vector does not depend on the others in its request. None begins once the client has left.
    pub fn run(&self, has_client_left: impl Fn() -> bool) -> RedisResult {
        let vectors = self.texts.iter().map(|text| {
            if has_client_left() {
                return Err(error("the client has left"));
            }
            let vector =
                self.model.embed(text).map_err(|cause| error(&format!("the model has failed: {cause}")))?;
            Ok(RedisValue::StringBuffer(vector.into_iter().flat_map(f32::to_le_bytes).collect()))
        });
        vectors.collect::<Result<_, _>>().map(RedisValue::Array)
    }
}

fn find_model<'a>(name: &RedisString, models: &'a [Model]) -> RedisResult<&'a Model> {
    models.iter().find(|model| model.name.as_bytes() == name.as_slice()).ok_or_else(|| {
        let names: Vec<_> = models.iter().map(|model| model.name.as_str()).collect();
        error(&format!("no such model. The server has: {}", names.join(", ")))
    })
}

fn copy_texts(texts: &[RedisString]) -> RedisResult<Vec<String>> {
    if texts.len() > TEXTS_MAX || texts.iter().map(RedisString::len).sum::<usize>() > BYTES_MAX {
        return Err(error(&format!("EMBED takes at most {TEXTS_MAX} texts, of {BYTES_MAX} bytes together")));
    }
    let copies = texts.iter().zip(1..).map(|(text, number)| {
        text.try_as_str().map(str::to_owned).map_err(|_| error(&format!("text {number} is not UTF-8")))
    });
    copies.collect()
}

/// The crate keeps only the low byte of each character of an error, and panics if that is 0.
fn error(text: &str) -> RedisError {
    RedisError::String(format!("ERR {}", text.replace(|character: char| !character.is_ascii(), "?")))
}
