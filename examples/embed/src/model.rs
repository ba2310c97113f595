//! A tokenizer and an ONNX network. A text's vector is the mean of its tokens' vectors, scaled to length 1.

use std::error::Error;
use std::path::{Path, PathBuf};

use tokenizers::{EncodeOptions, Encoding, Override, Tokenizer};
use tract_onnx::prelude::*;

use crate::catch_panic;
use crate::options::{ModelOptions, TOKENS_MAX};

type Fallible<T> = Result<T, Box<dyn Error + Send + Sync>>;
/// The part of a tokenized text that one input of the network takes.
type Input = fn(&Encoding) -> Vec<i64>;

pub struct Model {
    pub name: String,
    tokenizer: Tokenizer,
    cutting: EncodeOptions,
    network: Network,
}

struct Network {
    plan: Arc<TypedRunnableModel>,
    inputs: Vec<Input>,
}

impl Model {
    pub fn load(options: &ModelOptions) -> Result<Self, String> {
        let folder = &options.folder;
        let tokenizer_file = find_file(folder, &["tokenizer.json"])?;
        let network_file = find_file(folder, &["model.onnx", "onnx/model.onnx"])?;
        let (tokenizer, tokens) = load_file(&tokenizer_file, |file| load_tokenizer(file, options.tokens))?;
        let (network, cutting) = (load_file(&network_file, Network::load)?, cutting_at(&tokenizer, tokens));
        let model = Self { name: options.name.clone(), tokenizer, cutting, network };
        // A network that cannot take the longest text must fail now, and not at some client's request.
        match model.embed(&"a ".repeat(tokens)) {
            Ok(_) => Ok(model),
            Err(cause) => {
                Err(format!("{} fails on a text of {tokens} tokens: {cause}", network_file.display()))
            }
        }
    }

    pub fn embed(&self, text: &str) -> Result<Vec<f32>, String> {
        let tokens = || encode(&self.tokenizer, text, &self.cutting);
        attempt(|| normalized(sum_of_tokens(&self.network.run(&tokens()?)?)?))
    }
}

impl Network {
    fn load(file: &Path) -> Fallible<Self> {
        // The shapes in the file allow batches, and would contradict those that are set here.
        let onnx = tract_onnx::onnx().with_ignore_output_shapes(true).with_ignore_value_info(true);
        let mut graph = onnx.model_for_path(file)?;
        let names = graph.input_outlets()?.iter().map(|outlet| graph.node(outlet.node).name.as_str());
        let inputs = names.map(input_named).collect::<Fallible<Vec<_>>>()?;
        let one_text = i64::fact([1.to_dim(), graph.symbols.sym("tokens").to_dim()]);
        for index in 0..inputs.len() {
            graph.set_input_fact(index, one_text.clone().into())?;
        }
        Ok(Self { plan: graph.into_optimized()?.into_runnable()?, inputs })
    }

    fn run(&self, text: &Encoding) -> Fallible<TValue> {
        let inputs = self.inputs.iter().map(|input| row(&input(text))).collect::<Fallible<_>>()?;
        Ok(self.plan.run(inputs)?.into_iter().next().ok_or("the network has no output")?)
    }
}

/// Returns an error with its causes, or a panic of the libraries, as text.
fn attempt<T>(work: impl FnOnce() -> Fallible<T>) -> Result<T, String> {
    catch_panic(|| {
        work().map_err(|error| {
            let causes = std::iter::successors(Some(&*error as &dyn Error), |&cause| cause.source());
            causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
        })
    })
}

fn find_file(folder: &Path, names: &[&str]) -> Result<PathBuf, String> {
    // The server has changed to its `dir`, so a relative path may not mean what the user thinks.
    let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    folder.read_dir().map_err(|error| format!("cannot read the folder {}: {error}", folder.display()))?;
    let found = names.iter().map(|name| folder.join(name)).find(|file| file.is_file());
    found.ok_or_else(|| format!("the folder {} has no file {}", folder.display(), names.join(" or ")))
}

fn load_file<T>(file: &Path, load: impl FnOnce(&Path) -> Fallible<T>) -> Result<T, String> {
    attempt(|| load(file)).map_err(|cause| format!("cannot use {}: {cause}", file.display()))
}

/// Also returns the number of tokens at which the tokenizer cuts a text.
fn load_tokenizer(file: &Path, tokens: Option<usize>) -> Fallible<(Tokenizer, usize)> {
    let tokenizer = tokenizers::from_file(file)?;
    let own_length = tokenizer.get_truncation().cloned().unwrap_or_default().max_length;
    let tokens = tokens.unwrap_or(own_length.min(TOKENS_MAX));
    let added = encode(&tokenizer, "", &cutting_at(&tokenizer, TOKENS_MAX))?.len();
    if tokens <= added {
        return Err(format!("it adds {added} tokens to each text, so TOKENS must be above that").into());
    }
    Ok((tokenizer, tokens))
}

fn cutting_at(tokenizer: &Tokenizer, tokens: usize) -> EncodeOptions {
    let mut truncation = tokenizer.get_truncation().cloned().unwrap_or_default();
    (truncation.max_length, truncation.stride) = (tokens, 0);
    let mut options = EncodeOptions::default();
    (options.padding, options.truncation) = (Override::Off, truncation.into());
    options
}

fn encode(tokenizer: &Tokenizer, text: &str, options: &EncodeOptions) -> Fallible<Encoding> {
    Ok(tokenizer.encode(text, options).wait()?.pop().ok_or("the tokenizer gives no result")?)
}

fn input_named(name: &str) -> Fallible<Input> {
    match name {
        "input_ids" => Ok(|text| widened(text.ids())),
        // No text is padded.
        "attention_mask" => Ok(|text| vec![1; text.len()]),
        "token_type_ids" => Ok(|text| text.type_ids().map_or_else(|| vec![0; text.len()], widened)),
        _ => Err(format!("its input {name} is none of input_ids, attention_mask and token_type_ids").into()),
    }
}

fn widened<T: Copy + Into<i64>>(values: &[T]) -> Vec<i64> {
    values.iter().map(|&value| value.into()).collect()
}

fn row(values: &[i64]) -> Fallible<TValue> {
    Ok(Tensor::from_shape(&[1, values.len()], values)?.into())
}

/// The sum has the direction of the mean.
fn sum_of_tokens(output: &TValue) -> Fallible<Vec<f32>> {
    let [1, _, _] = output.shape() else {
        return Err(format!(
            "the first output has the shape {:?}, not a vector for each token",
            output.shape()
        )
        .into());
    };
    Ok(output.to_plain_array_view::<f32>()?.sum_axis(tract_ndarray::Axis(1)).into_iter().collect())
}

fn normalized(vector: Vec<f32>) -> Fallible<Vec<f32>> {
    let length = vector.iter().map(|value| value * value).sum::<f32>().sqrt();
    if !length.is_normal() {
        return Err(format!("the vector has the length {length}").into());
    }
    Ok(vector.into_iter().map(|value| value / length).collect())
}
