"""Packs the programs of a build with their libraries and licences, as a tarball and as a wheel. `./dev package` runs it."""
import argparse
import importlib
import os
import platform
import re
import runpy
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from pathlib import Path

from symbol_versions import min_glibc, objdump, use_older_versions

HERE = Path(__file__).resolve().parent
PYTHON_PACKAGE = HERE.parents[1] / "runtime/python"
SYSTEM_PACKAGES = {"libc6"}  # Every system has it.
GCC_RUNTIME = {"libstdc++.so.6", "libgcc_s.so.1"}  # `cmake --install` has copied them. They belong to no package.
NOTICE = """Except for those of ../gcc_runtime.txt, the files in lib/troupe are copies from these packages of {system}.
Their code is unchanged; some ask for an older version of a function of glibc.
You may replace them by compatible builds. Packages without a file are compiled into the programs.
This folder has the licence of each, and common-licenses has the texts to which they refer.
`apt-get source SOURCE=VERSION` fetches a source, and the snapshot archive of Debian keeps older ones.

package\tsource\tfiles
"""
COMPILED_IN = ["libcli11-dev", "libeigen3-dev", "libsqlitecpp-dev", "nlohmann-json3-dev"]


def output_of(*command: object) -> str:
    environment = {"PATH": os.environ["PATH"]}  # LD_LIBRARY_PATH would mislead ldd.
    return subprocess.check_output([str(part) for part in command], text=True, env=environment)


def libraries_of(programs: list[Path]) -> set[Path]:
    listing = output_of("ldd", *programs)
    if missing := re.findall(r"(\S+) => not found", listing):
        sys.exit(f"the programs lack {missing[0]}; run ./dev setup")
    return {Path(path) for path in re.findall(r"=> (.+) \(0x", listing)}


def packages_of(files: set[Path]) -> dict[Path, str]:
    # dpkg knows some files by /lib and others by /usr/lib, which are one folder.
    patterns = ["*" + str(file.resolve()).removeprefix("/usr") for file in files]
    rows = re.findall(r"^(\S+): (.+)$", output_of("dpkg-query", "--search", *patterns), re.MULTILINE)
    owners = {Path(path).resolve(): package for package, path in rows}
    return {file: owners[file.resolve()] for file in files}


def without_architecture(package: str) -> str:
    return package.partition(":")[0]


def libraries_to_copy(programs: list[Path]) -> dict[Path, str]:
    libraries = {library for library in libraries_of(programs) if library.name not in GCC_RUNTIME}
    return {library: package for library, package in packages_of(libraries).items()
            if without_architecture(package) not in SYSTEM_PACKAGES}


def add_libraries(prefix: Path) -> dict[Path, str]:
    """Returns the libraries that it has copied, with their packages."""
    programs = sorted((prefix / "bin").iterdir())
    copied = libraries_to_copy(programs)
    for library in copied:
        shutil.copy(library, prefix / "lib/troupe")
    for file in *programs, *prefix.glob("lib/troupe/*"):
        use_older_versions(file)
    for program in programs:
        # Unlike RUNPATH, RPATH also holds for the libraries of libraries, and outranks a user's LD_LIBRARY_PATH.
        # So lib/override is there for libraries that a user does want in their place.
        output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib/override:$ORIGIN/../lib/troupe", program)
    if outside := libraries_of(programs) & copied.keys():
        sys.exit(f"the programs still load {min(outside)}, and not its copy")
    return copied


def add_licences(folder: Path, libraries: dict[Path, str]) -> None:
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    boost = packages_of({Path("/usr/include/boost/version.hpp")})
    notice = NOTICE.format(system=platform.freedesktop_os_release()["PRETTY_NAME"])
    for package in sorted({*libraries.values(), *boost.values(), *COMPILED_IN}):
        name = without_architecture(package)
        shutil.copy(f"/usr/share/doc/{name}/copyright", folder / f"{name}.txt")
        source = output_of("dpkg-query", "--show", "--showformat=${source:Package}=${source:Version}", package)
        files = sorted(library.name for library, owner in libraries.items() if owner == package)
        notice += f"{name}\t{source}\t{' '.join(files)}\n"
    (folder / "README").write_text(notice)


def without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid, member.gid, member.uname, member.gname = 0, 0, "root", "root"
    return member


def write_tarball(prefix: Path, version: str, output: Path) -> None:
    with tarfile.open(output / f"troupe-{version}-linux-{platform.machine()}.tar.gz", "w:gz", compresslevel=6) as archive:
        archive.add(prefix, f"troupe-{version}", filter=without_owner)


def write_wheel(prefix: Path, version: str, output: Path) -> None:
    """Packs the parent of `prefix`. The wheel is a later version of the pure package, so that pip replaces that one."""
    project = tomllib.loads((HERE.parents[1] / "pyproject.toml").read_text())["project"]
    version += ".post1"
    name = f"{project['name'].replace('-', '_')}-{version}"
    headers = objdump("-p", *prefix.glob("bin/*"), *prefix.glob("lib/troupe/*"))
    tag = f"py3-none-manylinux_2_{min_glibc(headers)}_{platform.machine()}"
    shutil.copy(HERE / "launcher.py", prefix / "__init__.py")
    shutil.copytree(PYTHON_PACKAGE / "troupe", prefix.parent / "troupe", ignore=shutil.ignore_patterns("__pycache__"))
    info = prefix.parent / f"{name}.dist-info"
    info.mkdir()
    shutil.copy(prefix / "share/doc/troupe/LICENSE", info)
    (info / "METADATA").write_text(
        f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {version}\n"
        f"Summary: {project['description']}\nRequires-Python: {project['requires-python']}\n"
        f"License: Apache-2.0, and for the libraries see {prefix.name}/share/doc/troupe/third-party\n")
    (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: troupe\nRoot-Is-Purelib: false\nTag: {tag}\n")
    (info / "entry_points.txt").write_text(
        "[console_scripts]\n" + "".join(f"{command} = {function}\n" for command, function in project["scripts"].items()))
    with importlib.import_module("wheel.wheelfile").WheelFile(str(output / f"{name}-{tag}.whl"), "w") as archive:
        archive.write_files(str(prefix.parent))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the folder of a complete build")
    parser.add_argument("output", type=Path, help="the folder for both files")
    arguments = parser.parse_args()
    os.umask(0o022)
    arguments.output.mkdir(parents=True, exist_ok=True)
    version = runpy.run_path(str(PYTHON_PACKAGE / "package_version.py"))["__version__"]
    with tempfile.TemporaryDirectory() as folder:
        # DESTDIR keeps the files for /etc away from the real one.
        output_of("env", f"DESTDIR={folder}", "cmake", "--install", arguments.build, "--prefix", "/wheel/troupe_server",
                  "--component", "programs", "--strip")
        prefix = Path(folder, "wheel/troupe_server")
        shutil.rmtree(prefix / "lib/systemd")  # The unit names /usr/bin.
        add_licences(prefix / "share/doc/troupe/third-party", add_libraries(prefix))
        write_tarball(prefix, version, arguments.output)
        write_wheel(prefix, version, arguments.output)


if __name__ == "__main__":
    main()
