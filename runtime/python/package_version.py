"""Gives the build of the package the version in <troupe/version.hpp>. This file is not installed."""
import re
from pathlib import Path

HEADER = Path(__file__).resolve().parent.parent / "include/troupe/version.hpp"

if HEADER.exists():
    __version__ = ".".join(re.findall(r"^#define TROUPE_VERSION_[A-Z]+ (\d+)$", HEADER.read_text("utf-8"), re.MULTILINE))
else:  # A copy of this folder alone still installs. A source distribution has its version in PKG-INFO.
    __version__ = "0+unknown"
