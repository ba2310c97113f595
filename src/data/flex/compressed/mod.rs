//! Values that are compressed in memory (`value-compression`). Their bytes never leave the process, so their format may
//! change freely.
//!
//! | file | what it has |
//! |---|---|
//! | `form` | which values can be compressed, and their bytes before that |
//! | `dictionary` | compresses and decompresses with one dictionary, or with none |
//! | `training` | samples, and the dictionary that another thread makes of them |
//! | `renewal` | decides when to collect samples |
//! | `compressor` | all of these together |
//! | `estimate` | what compression would save |

mod compressor;
mod dictionary;
mod estimate;
mod form;
mod renewal;
mod training;

pub use compressor::{Compressor, Figures};
pub(crate) use estimate::saved_part;
pub(super) use form::type_number;
pub use training::{Samples, Trained};
