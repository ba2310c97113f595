"""Predicts requests per second on more cores from CPU times that were measured with few. docs/threads.md has the assumptions."""

from dataclasses import dataclass

CORES = (4, 8, 16, 32)
ASSUMPTIONS = (
    "A prediction, not a measurement. It assumes io-threads equal to the cores, a whole core of this speed for each thread,",
    "load from other machines, enough clients for bursts of this size, and a network that costs no more than loopback.",
)


@dataclass(frozen=True)
class Prediction:
    cores: int
    requests_per_s: float
    limit: str


def predict(cores: int, main_cpu_us: float, io_cpu_us: float) -> Prediction:
    """One core runs the commands, and the others serve sockets. The slower side is the limit."""
    rate, limit = min((1e6 / main_cpu_us, "main thread"), ((cores - 1) * 1e6 / io_cpu_us, "I/O threads"))
    return Prediction(cores, rate, limit)


def as_text(title: str, predictions: list[Prediction]) -> str:
    lines = [f"{it.cores:5}  {round(it.requests_per_s, -4):10,.0f}  {it.limit}" for it in predictions]
    return "\n".join([f"PREDICTION for ours: {title}", "cores  requests/s  limit", *lines])
