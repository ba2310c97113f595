"""The file SHA256SUMS of a folder with packages, in the form of `sha256sum`."""

import hashlib
from pathlib import Path

from lib.checks import require

SUMS = "SHA256SUMS"


def checksum(file: Path) -> str:
    with file.open("rb") as opened:
        return hashlib.file_digest(opened, "sha256").hexdigest()


def write_files(files: dict[str, bytes], output: Path) -> None:
    """The checksums also cover the packages that earlier runs have left there."""
    output.mkdir(parents=True, exist_ok=True)
    for name, data in files.items():
        (output / name).write_bytes(data)
        print(f"{len(data) / 1e6:6.1f} MB  {output / name}")
    packages = sorted(filter(Path.is_file, {*output.glob("seawall[-_]*"), *output.glob("*.whl")}))
    (output / SUMS).write_text("".join(f"{checksum(file)}  {file.name}\n" for file in packages))


def verified_files(folder: Path) -> list[Path]:
    """The files that the folder's checksums name."""
    require((folder / SUMS).is_file(), f"{folder} has no file {SUMS}")
    lines = [line.partition("  ") for line in (folder / SUMS).read_text().splitlines()]
    for expected, _, name in lines:
        require((folder / name).is_file(), f"{folder / name} is missing")
        require(checksum(folder / name) == expected, f"{folder / name} does not have its checksum")
    return [folder / name for _, _, name in lines]
