"""Which versions of glibc a packed file needs, and how it gets by with those of RHEL 9."""
import re
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path

# A linker takes the newest version of a function, although libraries keep the older ones. For each new version, these
# are the functions whose older version does the same for us, and the names of that version on x86-64 and on ARM.
OLDER_VERSIONS = {
    # The new ones lack a wrapper for the error handling of System V, which is off.
    "GLIBC_2.35": ({"hypot", "hypotf"}, {"GLIBC_2.2.5", "GLIBC_2.17"}),
}
# Elf64_Verneed and Elf64_Vernaux of <elf.h>
LIBRARY = struct.Struct("=HHIII")  # revision, number of versions, name, offset of the first version, of the next library
VERSION = struct.Struct("=IHHII")  # hash of the name, flags, index that symbols refer to, name, offset of the next version


def objdump(option: str, *files: Path) -> str:
    return subprocess.check_output(["objdump", option, *files], text=True)


def needed_versions(file: Path, content: bytearray) -> Iterator[dict[str, int]]:
    """For each library that the file needs, the names of its versions with the offsets of their entries."""
    rows = re.findall(r"(?m)^ *\d+ (\S+)(?: +\w+){3} +(\w+)", objdump("-h", file))
    sections = {name: int(offset, 16) for name, offset in rows}
    library_offset = sections.get(".gnu.version_r")
    while library_offset is not None:
        _, count, _, to_version, to_next_library = LIBRARY.unpack_from(content, library_offset)
        versions = {}
        offset = library_offset + to_version
        for _ in range(count):
            *_, name, to_next_version = VERSION.unpack_from(content, offset)
            start = sections[".dynstr"] + name
            versions[content[start:content.index(0, start)].decode()] = offset
            offset += to_next_version
        yield versions
        library_offset = library_offset + to_next_library if to_next_library else None


def use_older_versions(file: Path) -> None:
    """Makes the file ask for the versions of OLDER_VERSIONS. A version stays if any other function needs it."""
    content = bytearray(file.read_bytes())
    imports = re.findall(r"(?m)\*UND\*\s+\w+ +\(?([\w.]+)\)? +(\S+)$", objdump("-T", file))
    for versions in needed_versions(file, content):
        for newer in versions.keys() & OLDER_VERSIONS.keys():
            functions, older_names = OLDER_VERSIONS[newer]
            imported = {function for version, function in imports if version == newer}
            older = versions.keys() & older_names  # The name must be in the file already.
            if older and imported and imported <= functions:
                name_hash, _, _, name, _ = VERSION.unpack_from(content, versions[min(older)])
                _, flags, index, _, to_next_version = VERSION.unpack_from(content, versions[newer])
                VERSION.pack_into(content, versions[newer], name_hash, flags, index, name, to_next_version)
    file.write_bytes(content)


def min_glibc(headers: str) -> int:
    """The lowest N of manylinux_2_N for the files of which `objdump -p` has printed these headers."""
    minors = [int(minor) for minor in re.findall(r" GLIBC_2\.(\d+)[\d.]*$", headers, re.MULTILINE)]
    return max([36 if "GLIBC_ABI_DT_RELR" in headers else 0, *minors])
