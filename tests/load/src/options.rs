//! The command line.

pub const HELP: &str = "\
Sends a load like an application's to a server on this machine, and prints figures as JSON.

  seawall-load --port PORT [OPTION NUMBER]...

  --requests  how many requests to send (100000)
  --clients   connections (50)
  --pipeline  requests that a connection sends before it waits for their replies (1)
  --rate      requests a second, at random times, whether or not replies have come. The figures then have
              the latencies from the time at which each request was due, and how late this program sent it
  --window    with --rate, 1 counts requests from the first line on standard input, and stops at its end (0)
  --keys      names of cached values (1000000). A tenth as many users have a session and a rate limit
  --fill      first writes this many cached values, the most popular ones (0)
  --seed      the same seed gives the same requests (1)

Of 100 requests, 50 are GET and 20 SET with a TTL. 15 read or write a hash, 10 push or pop a job, and 5 call
a script. Keys are popular by Zipf's law. Values have 100 bytes to 10 KB: 316 in the median, 1,260 on average.
It exits with status 1 at an error reply, at a reply of the wrong type, or if the server is silent for a minute.
";

/// The values of the options in [`HELP`].
pub struct Options {
    pub port: u16,
    pub requests: u64,
    pub clients: u64,
    pub pipeline: u64,
    /// 0 sends as fast as the server replies.
    pub rate: u64,
    pub has_window: bool,
    pub keys: u64,
    pub fill: u64,
    pub seed: u64,
}

impl Options {
    const DEFAULTS: Self = Self {
        port: 0,
        requests: 100_000,
        clients: 50,
        pipeline: 1,
        rate: 0,
        has_window: false,
        keys: 1_000_000,
        fill: 0,
        seed: 1,
    };

    pub fn parse(words: &[String]) -> Result<Self, String> {
        let mut options = Self::DEFAULTS;
        for pair in words.chunks(2) {
            options.set(&pair[0], pair.get(1).and_then(|word| word.parse().ok()))?;
        }
        match options {
            Self { port: 0, .. } => Err("--port is missing".into()),
            Self { clients: 0, .. } | Self { pipeline: 0, .. } | Self { keys: 0, .. } => {
                Err("--clients, --pipeline and --keys are at least 1".into())
            }
            Self { rate: 1.., pipeline: 2.., .. } => Err("--rate and --pipeline exclude each other".into()),
            Self { rate: 0, has_window: true, .. } => Err("--window needs --rate".into()),
            _ => Ok(options),
        }
    }

    fn set(&mut self, name: &str, number: Option<u64>) -> Result<(), String> {
        let number = number.ok_or_else(|| format!("{name} needs a number"));
        match name {
            "--port" => self.port = number?.try_into().map_err(|_| "--port is at most 65535")?,
            "--requests" => self.requests = number?,
            "--clients" => self.clients = number?,
            "--pipeline" => self.pipeline = number?,
            "--rate" => self.rate = number?,
            "--window" => self.has_window = number? != 0,
            "--keys" => self.keys = number?,
            "--fill" => self.fill = number?,
            "--seed" => self.seed = number?,
            _ => return Err(format!("there is no option {name}")),
        }
        Ok(())
    }
}
