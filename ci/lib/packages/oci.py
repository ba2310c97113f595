"""An image as one file. It is an OCI layout, and also has the manifest.json that older versions of Docker need."""

import hashlib
import json
from datetime import UTC, datetime
from typing import Any

from lib.packages.program import SERVER, TITLES
from lib.packages.release import Release
from lib.packages.tree import Tree

MEDIA = "application/vnd.oci.image"


def image_file(release: Release, tag: str, layers: list[bytes], settings: dict[str, Any]) -> bytes:
    """`layers` are tar files, the lowest first. `settings` say how a container is run."""
    repository = release.names.image if release.program.name == SERVER else release.names.simulator_image
    tree, name = Tree(), f"{repository}:{tag}"
    stored = [add_blob(tree, "layer.v1.tar+gzip", release.form.compress(layer)) for layer in layers]
    config = add_blob(tree, "config.v1+json", encode(configuration(release, layers, settings)))
    manifest = {"schemaVersion": 2, "mediaType": f"{MEDIA}.manifest.v1+json", "config": config, "layers": stored}
    listed = add_blob(tree, "manifest.v1+json", encode(manifest))
    names = {"org.opencontainers.image.ref.name": name, "io.containerd.image.name": f"{full_name(repository)}:{tag}"}
    tree.file("index.json", encode({"schemaVersion": 2, "manifests": [{**listed, "annotations": names}]}))
    tree.file("oci-layout", encode({"imageLayoutVersion": "1.0.0"}))
    paths = [path_of(layer) for layer in stored]
    tree.file("manifest.json", encode([{"Config": path_of(config), "RepoTags": [name], "Layers": paths}]))
    return tree.tar(release.form.time)


def full_name(repository: str) -> str:
    """What Docker makes of a name that has no registry. Nothing is fetched from there."""
    first, slash, _ = repository.partition("/")
    if not slash:
        return f"docker.io/library/{repository}"
    is_registry = "." in first or ":" in first or first == "localhost"
    return repository if is_registry else f"docker.io/{repository}"


def configuration(release: Release, layers: list[bytes], settings: dict[str, Any]) -> dict[str, Any]:
    created = datetime.fromtimestamp(release.form.time, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    labels = {"title": TITLES[release.program.name], "version": release.program.version}
    return {
        "created": created,
        "architecture": release.program.architecture,
        "os": "linux",
        "config": {**settings, "Labels": {f"org.opencontainers.image.{name}": text for name, text in labels.items()}},
        "rootfs": {"type": "layers", "diff_ids": [digest(layer) for layer in layers]},
        "history": [{"created": created, "created_by": "ci/package"} for _ in layers],
    }


def add_blob(tree: Tree, kind: str, data: bytes) -> dict[str, Any]:
    descriptor = {"mediaType": f"{MEDIA}.{kind}", "digest": digest(data), "size": len(data)}
    tree.file(path_of(descriptor), data)
    return descriptor


def path_of(descriptor: dict[str, Any]) -> str:
    return f"blobs/{descriptor['digest'].replace(':', '/')}"


def digest(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def encode(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()
