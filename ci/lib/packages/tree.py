"""The files of a package, and how they are written. The same inputs give the same bytes."""

import gzip
import io
import stat
import tarfile
import zipfile
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path, PurePosixPath

# 1980, before which a zip file has no times.
ZIP_TIME_MIN = 315_532_800


@dataclass(frozen=True)
class Format:
    """How archives are written."""

    # The time of all files, in Unix seconds.
    time: int
    is_fast: bool

    @property
    def level(self) -> int:
        return 1 if self.is_fast else 9

    def compress(self, data: bytes) -> bytes:
        return gzip.compress(data, self.level, mtime=0)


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

    @classmethod
    def read(cls, file: Path, prefix: str) -> "Tree":
        """The regular files of a tar archive whose paths have this prefix, without it."""
        tree = cls()
        with tarfile.open(file) as archive:
            for member in archive:
                if member.isfile() and member.name.startswith(prefix) and (content := archive.extractfile(member)):
                    tree.file(member.name.removeprefix(prefix), content.read(), member.mode)
        return tree

    def add(self, path: str, entry: Entry) -> None:
        for parent in PurePosixPath(path).parents[:-1]:
            self.entries.setdefault(str(parent), Entry(tarfile.DIRTYPE, 0o755))
        self.entries[str(PurePosixPath(path))] = entry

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

    def without_directories(self) -> "Tree":
        return Tree({path: entry for path, entry in self.entries.items() if entry.kind != tarfile.DIRTYPE})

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

    def zip(self, form: Format) -> bytes:
        """Has only the regular files."""
        buffer, time = io.BytesIO(), datetime.fromtimestamp(max(form.time, ZIP_TIME_MIN), UTC)
        with zipfile.ZipFile(buffer, "w") as archive:
            for path, data in self.files().items():
                info = zipfile.ZipInfo(path, time.timetuple()[:6])
                info.external_attr = (stat.S_IFREG | self.entries[path].mode) << 16
                archive.writestr(info, data, zipfile.ZIP_DEFLATED, form.level)
        return buffer.getvalue()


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
