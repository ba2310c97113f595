"""The packages of each part, in an environment that is made once."""

import importlib
import os
import site
import subprocess
from pathlib import Path
from types import ModuleType

from lib.programs import ROOT, TARGET

HOME = TARGET / "search"
SOURCES = ROOT / "tests/clients/search"
REDIS, REDIS_OM, REDISVL = "redis==8.2.1", "redis_om==1.2.0", "redisvl==0.30.0"
PYTEST = ["pytest==9.2.0", "pytest-asyncio==1.5.0", "pytest-timeout==2.4.0"]
LANGGRAPH = ["langgraph==1.3.6", "langgraph-checkpoint==4.4.2", "langgraph-checkpoint-redis==0.5.2"]
PACKAGES = {
    "suites": [REDIS, REDIS_OM, REDISVL, *PYTEST, "pydantic==2.14.4", "email-validator==2.4.0", "sql-redis==0.7.1"],
    "langchain": [REDIS, REDISVL, "langchain-core==1.9.7", "langchain-redis==0.2.6", *LANGGRAPH],
    "llamaindex": ["redis==5.3.1", "redisvl==0.4.1", "llama-index-core==0.14.26", "llama-index-vector-stores-redis==0.9.0"],
    "model": [REDIS, REDISVL, "onnxruntime==1.32.0", "tokenizers==1.0.1", "huggingface-hub==2.8.0"],
    "libraries": ["numpy==2.4.6", "tantivy==0.27.0", "faiss-cpu==1.16.1"],
}
NODE_PACKAGES = ["redis-om@0.4.7", "redis@4.7.1"]


def python(environment: str) -> Path:
    arguments = [str(HOME / environment), "--no-compile", "--prefer-binary", *PACKAGES[environment]]
    subprocess.run(["bash", "-ec", 'source ci/peers; python_with "$@"', "bash", *arguments], cwd=ROOT, check=True)
    return HOME / environment / "bin/python"


def node_modules() -> Path:
    """The folder in which the packages for Node are installed."""
    subprocess.run(["bash", "-ec", 'source ci/peers; node_with "$@"', "bash", str(HOME / "node"), *NODE_PACKAGES], cwd=ROOT, check=True)
    return HOME / "node"


def library(name: str) -> ModuleType:
    """Imports one of the libraries that are measured into this process."""
    # Idle threads of NumPy would spin, and take a core from the server.
    os.environ["OPENBLAS_NUM_THREADS"] = "1"
    for folder in python("libraries").parents[1].glob("lib/python*/site-packages"):
        site.addsitedir(str(folder))
    return importlib.import_module(name)
