"""The chart and the images that the nodes get. No image is pulled."""

import json
import shutil
import tarfile
from pathlib import Path
from typing import Any

from lib.checks import expect
from lib.commands import run
from lib.kubernetes.tools import RUNTIME
from lib.packages.oci import digest
from lib.packages.tree import Tree
from lib.programs import ROOT

# The tag of the image that is rolled out, and a file that only this image has.
NEXT = "next"


def make_packages(program: str, output: Path) -> None:
    run(ROOT / "ci/package", "image", "chart", "--fast", "--program", program, "--output", output)


def copy_packages(source: Path, output: Path) -> None:
    for pattern in ["*-image.tar", "seawall-[0-9]*.tgz"]:
        found = list(source.glob(pattern))
        expect(f"the number of files {pattern} in {source}", len(found), 1)
        shutil.copy(found[0], output)


def add_images(output: Path) -> None:
    config, layers = read_image(next(output.glob("*-image.tar")))
    write_image(output / "next.tar", f"seawall:{NEXT}", config, [*layers, layer_with(NEXT, b"")])
    pause = {**config, "config": {"Entrypoint": ["/pause", "-P"]}, "rootfs": {"diff_ids": []}}
    write_image(output / "pause.tar", "pause:local", pause, [layer_with("pause", RUNTIME / "usr/bin/catatonit")])


def digest_of_image(file: Path) -> str:
    """The digest of its manifest, by which a registry would know it."""
    return str(json.loads(run("tar", "--extract", "--to-stdout", "--file", file, "index.json"))["manifests"][0]["digest"])


def layer_with(name: str, content: bytes | Path) -> bytes:
    tree = Tree()
    tree.file(name, content, 0o755)
    return tree.tar(0)


def read_image(file: Path) -> tuple[Any, list[bytes]]:
    with tarfile.open(file) as archive:
        files = {entry.name: content.read() for entry in archive if (content := archive.extractfile(entry))}
    (manifest,) = json.loads(files["manifest.json"])
    return json.loads(files[manifest["Config"]]), [files[name] for name in manifest["Layers"]]


def write_image(file: Path, name: str, config: Any, layers: list[bytes]) -> None:
    """Writes the format of `docker save`. `config` lists all layers but the last."""
    tree = Tree()
    for number, layer in enumerate(layers):
        tree.file(f"{number}.tar", layer)
    tree.file("manifest.json", json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": list(tree.entries)}]))
    rootfs = {"type": "layers", "diff_ids": [*config["rootfs"]["diff_ids"], digest(layers[-1])]}
    tree.file("config.json", json.dumps({**config, "rootfs": rootfs, "history": []}))
    file.write_bytes(tree.tar(0))
