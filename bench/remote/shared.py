"""The helpers that this benchmark has in common with those of other folders."""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(1, str(ROOT))
from bench.peers.main import JDK_VERSION, PEKKO_VERSION, machine, output_of, prepare_java, print_rows  # noqa: E402
from tests.support.free_port import free_port  # noqa: E402

__all__ = ["JDK_VERSION", "PEKKO_VERSION", "ROOT", "free_port", "machine", "output_of", "prepare_java", "print_rows"]
