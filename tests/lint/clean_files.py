"""Remembers in which files clang-tidy found nothing. All checkouts of a user share this memory."""
import hashlib
import os
import re
import time
from pathlib import Path

INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include[ \t]*["<](.+?)[">]', re.MULTILINE)
MAX_IDLE_SECONDS = 30 * 24 * 3600


class CleanFiles:
    """An entry is an empty file, named by a hash of the settings, of a file, and of all that it includes from the tree."""

    def __init__(self, tree: Path, flags: list[str], settings: str, files: list[str]):
        self.folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "troupe-lint/1"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.tree = tree
        folders = [Path(re.sub("^-(I|isystem)", "", flag)) for flag in flags if flag.startswith(("-I", "-isystem"))]
        self.include_folders = [folder for folder in folders if folder.is_relative_to(tree)]
        self.scans: dict[str, tuple[str, set[str]]] = {}
        self.inputs = {file: self.inputs_of(file) for file in files}
        context = repr([settings, flags]).replace(str(tree), "")
        self.entries = {file: self.entry_of(file, context) for file in files}

    def hash_of(self, file: str) -> str:
        return hashlib.sha256((self.tree / file).read_bytes()).hexdigest()

    def scan(self, file: str) -> tuple[str, set[str]]:
        """Its hash, and each file that one of its includes could mean, whatever the conditions around it."""
        if file not in self.scans:
            path = self.tree / file
            candidates = [folder / name.decode() for name in INCLUDE.findall(path.read_bytes())
                          for folder in (path.parent, *self.include_folders)]
            included = {os.path.relpath(candidate, self.tree) for candidate in candidates if candidate.is_file()}
            self.scans[file] = self.hash_of(file), included
        return self.scans[file]

    def inputs_of(self, file: str) -> set[str]:
        found, pending = {file}, [file]
        while pending:
            included = self.scan(pending.pop())[1] - found
            found |= included
            pending += included
        return found

    def entry_of(self, file: str, context: str) -> Path:
        # Findings in a header count only if that header is linted too.
        inputs = [(name, self.scan(name)[0], name in self.inputs) for name in sorted(self.inputs[file])]
        return self.folder / hashlib.sha256(repr([context, file, inputs]).encode()).hexdigest()

    def unchecked(self) -> list[str]:
        return [file for file, entry in self.entries.items() if not entry.exists()]

    def remember(self, blamed: set[str]) -> None:
        """Marks all files as clean but those with an input that has a part in a finding, or was edited during the run."""
        edited = {file for file, (digest, _) in self.scans.items()
                  if not (self.tree / file).exists() or self.hash_of(file) != digest}
        for file, entry in self.entries.items():
            if self.inputs[file].isdisjoint(blamed | edited):
                entry.touch()
        for entry in self.folder.iterdir():
            if time.time() - entry.stat().st_mtime > MAX_IDLE_SECONDS:
                entry.unlink(missing_ok=True)
