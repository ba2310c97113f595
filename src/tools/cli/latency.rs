//! `--latency` and `--latency-history`: the time from a PING to its reply, in milliseconds.

use std::time::{Duration, Instant};

use super::client::Client;
use super::format::Format;
use super::outcome::{Outcome, print};

const PAUSE: Duration = Duration::from_millis(10);
const CLEAR_LINE: &str = "\r\x1b[K";

#[derive(Default)]
struct Samples {
    min: Duration,
    max: Duration,
    sum: Duration,
    count: u64,
}

impl Samples {
    fn add(&mut self, time: Duration) {
        self.min = if self.count == 0 { time } else { self.min.min(time) };
        (self.max, self.sum, self.count) = (self.max.max(time), self.sum + time, self.count + 1);
    }

    fn line(&self, format: Format) -> String {
        let (count, mean) = (self.count, self.sum.div_f64(self.count as f64));
        let [min, max, mean] =
            [self.min, self.max, mean].map(|it| format!("{:.3}", it.as_secs_f64() * 1000.0));
        match format {
            Format::Terminal => {
                format!("{CLEAR_LINE}min: {min}, max: {max}, avg: {mean} ms ({count} samples)")
            }
            Format::Raw => format!("{min} {max} {mean} {count}"),
            Format::Csv => format!("{min},{max},{mean},{count}"),
            Format::Json | Format::QuotedJson => {
                format!(r#"{{"min": {min}, "max": {max}, "avg": {mean}, "count": {count}}}"#)
            }
        }
    }
}

pub fn run(client: &mut Client) -> Outcome {
    let options = client.options;
    match client.style.format {
        _ if options.latency_history => loop {
            measure(client, options.interval_or(Duration::from_secs(15)))?;
        },
        Format::Terminal => measure(client, Duration::MAX),
        _ => measure(client, options.interval_or(Duration::from_secs(1))),
    }
}

/// Prints one line. A terminal sees it change with each sample.
fn measure(client: &mut Client, period: Duration) -> Outcome {
    let (format, link) = (client.style.format, client.prepared_link()?);
    let (mut samples, began) = (Samples::default(), Instant::now());
    while samples.count == 0 || began.elapsed() < period {
        let sent_at = Instant::now();
        link.ask_ok(&["PING"])?;
        samples.add(sent_at.elapsed());
        if format == Format::Terminal {
            print(samples.line(format))?;
        }
        std::thread::sleep(PAUSE);
    }
    print(samples.line(format) + "\n")
}
