"""One installed copy of the build in TROUPE_BINARY_DIR, and one build of each user's project, which all tests share.

The fixture `installed_copy` of ctest installs the copy, and removes it with the builds.
"""
import argparse
import fcntl
import os
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("TROUPE_BINARY_DIR", ROOT / "build/release")).resolve()
WORK = BUILD / "user_builds"
PREFIX = WORK / "prefix"
DEVELOPMENT = WORK / "development"  # Hard links to those files of PREFIX that the package libtroupe-dev has.


def cmake(*arguments):
    # With these, checkouts share the objects of ccache, and a miss costs no second run of the preprocessor.
    environment = os.environ | {"CCACHE_BASEDIR": str(ROOT), "CCACHE_DEPEND": "1"}
    done = subprocess.run(["cmake", *map(str, arguments)], env=environment, text=True, errors="replace",
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == 0, f"{' '.join(done.args)}\n{done.stdout}"


def remove():
    if WORK.exists():
        shutil.rmtree(WORK)


def install():
    remove()  # A file of an earlier run would hide that it is no longer installed.
    cmake("--install", BUILD, "--prefix", DEVELOPMENT, "--component", "development")
    shutil.copytree(DEVELOPMENT, PREFIX, copy_function=os.link)
    cmake("--install", BUILD, "--prefix", PREFIX)


def build(project, *targets):
    """Builds these targets or else all, unless another test has done so, and returns the folder of the programs.

    No header is precompiled, since that would hide an include that a public header has lost.
    """
    assert PREFIX.exists(), f"nothing is installed: run the test with ctest, or first `python3 {__file__} install`"
    folder = WORK / "-".join(Path(os.path.relpath(project.resolve(), ROOT)).parts)
    with open(f"{folder}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "build.ninja").exists():
            tools = {"mold": "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold", "ccache": "-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"}
            # Unlike mold, the default linker depends on the order of the archives, so one project keeps it.
            if project.name == "stock":
                del tools["mold"]
            cmake("-G", "Ninja", "-S", project, "-B", folder, f"-DCMAKE_PREFIX_PATH={PREFIX}", "-DCMAKE_BUILD_TYPE=",
                  *(option for tool, option in tools.items() if shutil.which(tool)))
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or 2
        cmake("--build", folder, "--parallel", jobs, "--target", *(targets or ["all"]))
    return folder


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("install")
    commands.add_parser("remove")
    commands.add_parser("build", help="prints the folder of the programs").add_argument("project", type=Path)
    arguments = parser.parse_args()
    if arguments.command == "install":
        install()
    elif arguments.command == "remove":
        remove()
    else:
        print(build(arguments.project), end="")


if __name__ == "__main__":
    main()
