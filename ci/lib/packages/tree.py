"""The files of a package, and how they are written. The same inputs give the same bytes."""

import gzip
import io
import tarfile
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath


@dataclass(frozen=True)
class Format:
    """How archives are written."""

    # The time of all files, in Unix seconds.
    time: int
    is_fast: bool

    def compress(self, data: bytes) -> bytes:
        return gzip.compress(data, 1 if self.is_fast else 9, mtime=0)


@dataclass(frozen=True)
class Entry:
    kind: bytes
    mode: int
    # A file's bytes, or a link's target.
    content: bytes = b""
    owner: int = 0


@dataclass
class Tree:
    """Entries by their relative paths. Parent directories are added by themselves."""

    entries: dict[str, Entry] = field(default_factory=dict)

    def add(self, path: str, entry: Entry) -> None:
        for parent in PurePosixPath(path).parents[:-1]:
            self.entries.setdefault(str(parent), Entry(tarfile.DIRTYPE, 0o755))
        self.entries[path] = entry

    def file(self, path: str, content: bytes | str | Path, mode: int = 0o644) -> None:
        data = content.read_bytes() if isinstance(content, Path) else content
        self.add(path, Entry(tarfile.REGTYPE, mode, data.encode() if isinstance(data, str) else data))

    def link(self, path: str, target: str) -> None:
        self.add(path, Entry(tarfile.SYMTYPE, 0o777, target.encode()))

    def directory(self, path: str, mode: int = 0o755, owner: int = 0) -> None:
        self.add(path, Entry(tarfile.DIRTYPE, mode, owner=owner))

    def folder(self, path: str, source: Path) -> None:
        """Adds all files below `source`."""
        for file in filter(Path.is_file, source.rglob("*")):
            self.file(f"{path}/{file.relative_to(source)}", file)

    def files(self) -> dict[str, bytes]:
        return {path: entry.content for path, entry in sorted(self.entries.items()) if entry.kind == tarfile.REGTYPE}

    def tar(self, time: int, prefix: str = "") -> bytes:
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w", format=tarfile.GNU_FORMAT) as archive:
            for path, entry in sorted(self.entries.items()):
                archive.addfile(header(prefix + path, entry, time), io.BytesIO(entry.content))
        return buffer.getvalue()

    def write(self, folder: Path, time: int = 0) -> None:
        with tarfile.open(fileobj=io.BytesIO(self.tar(time))) as archive:
            archive.extractall(folder)

    def tar_gz(self, form: Format, prefix: str = "") -> bytes:
        return form.compress(self.tar(form.time, prefix))


def header(path: str, entry: Entry, time: int) -> tarfile.TarInfo:
    info = tarfile.TarInfo(path)
    info.type, info.mode, info.mtime = entry.kind, entry.mode, time
    info.uid = info.gid = entry.owner
    info.uname = info.gname = "" if entry.owner else "root"
    if entry.kind == tarfile.SYMTYPE:
        info.linkname = entry.content.decode()
    else:
        info.size = len(entry.content)
    return info
