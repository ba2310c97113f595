"""Builds the modules in examples/, loads them into a server, and follows their pages of the manual.

  lint    rustfmt and clippy
  stock   the module in C and the one in Rust give the same replies, and replicate their writes
  embed   vectors beside those of sentence-transformers, the queue, bad requests, bad arguments and bad models
  pages   docs/modules/README.md and embeddings.md, and the semantic cache with EMBED

Needs root and libclang. Downloads Xenova/all-MiniLM-L6-v2 and its original from Hugging Face, and for embed/vectors
sentence-transformers with PyTorch (6 GB). Builds and packages stay in ~/.cache/seawall-modules.
"""

from lib.cases import Case, Runner, case_parser
from lib.modules.embeddings import (
    builds,
    leaving,
    pages,
    refusals,
    serving,
    stock,
    vectors,
)

CASES: dict[str, Case] = {
    "lint": builds.lint,
    "stock/c": stock.in_c,
    "stock/rust": stock.in_rust,
    "embed/vectors": vectors.equal_to_reference,
    "embed/queue": serving.only_callers_wait,
    "embed/threads": serving.threads_and_models,
    "embed/left": leaving.dropped_requests,
    "embed/requests": refusals.bad_requests,
    "embed/arguments": refusals.bad_arguments,
    "embed/folders": refusals.bad_folders,
    "embed/failing-model": refusals.failing_model,
    "pages/modules": pages.modules,
    "pages/embeddings": pages.embeddings,
    "pages/cache": pages.semantic_cache,
}


def install(runner: Runner) -> None:
    uses_model = runner.has("embed", "pages/embeddings", "pages/cache")
    if runner.has("lint", "stock", "pages/modules"):
        builds.headers()
        builds.library("stock-rust")
    if uses_model or runner.has("lint"):
        builds.library("embed")
    if uses_model:
        builds.model()
    if runner.has("embed/vectors"):
        vectors.reference()


def main() -> None:
    runner = Runner(case_parser("python3 -m lib.modules.embeddings", __doc__), CASES)
    runner.run(install=lambda: install(runner))


main()
