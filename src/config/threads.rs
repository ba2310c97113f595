//! What `io-threads` means on a machine.

use super::Config;

/// Without `io-threads`, I/O threads are used from this number of cores on. One core is left to the kernel
/// and to saves.
const CORES_MIN: usize = 4;
/// Without `io-threads`, there are at most this many threads.
const THREADS_MAX: usize = 16;

impl Config {
    /// The number of I/O threads that a node may start besides its main thread.
    pub fn extra_threads_max(&self, cores: usize) -> usize {
        let threads = match self.io_threads {
            _ if self.sentinel.is_some() => 1,
            given if self.io_threads_always_active => given,
            given if given > 1 || self.is_io_threads_given() => given.min(cores),
            _ if cores >= CORES_MIN => THREADS_MAX.min(cores - 1),
            _ => 1,
        };
        threads.saturating_sub(1)
    }

    /// Whether a line or CONFIG SET has given `io-threads`. Then 1 means one thread, although it is the default.
    pub(super) fn is_io_threads_given(&self) -> bool {
        self.has_set_io_threads || self.has_line("io-threads")
    }

    /// The earlier name of [`Config::extra_threads_max`].
    #[deprecated(note = "use `extra_threads_max`")]
    pub fn lanes_max(&self, cores: usize) -> usize {
        self.extra_threads_max(cores)
    }
}

#[cfg(test)]
mod tests {
    use super::Config;

    #[test]
    fn the_limit_follows_the_cores_unless_a_line_sets_it() {
        for (line, cores, threads) in
            [("", 2, 0), ("", 8, 6), ("", 64, 15), ("io-threads 1", 8, 0), ("io-threads 8", 2, 1)]
        {
            let mut config = Config::default();
            config.load("redis.conf", line.as_bytes(), &mut |_| Ok(Vec::new())).unwrap();
            assert_eq!(config.extra_threads_max(cores), threads, "{line} on {cores}");
        }
    }

    #[test]
    fn config_set_counts_as_a_line_unless_it_is_undone() {
        let mut config = Config::default();
        let is_written = |config: &Config| config.rewrite(b"").ends_with(b"\nio-threads 1\n");
        let changes = config.set(&[(b"io-threads", b"1")], false).unwrap();
        assert_eq!((config.extra_threads_max(8), is_written(&config)), (0, true));
        config.undo(changes);
        assert_eq!((config.extra_threads_max(8), is_written(&config)), (6, false));
    }
}
