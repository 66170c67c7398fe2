"""The `sitecustomize` of each Python that a worker with pinned modules starts. Any release must be able to parse it."""
import importlib
import os
import sys
import types

if __name__ == "sitecustomize":
    _folder = os.path.dirname(__file__)
    sys.path[:] = [entry for entry in sys.path if entry != _folder]
    if sys.hexversion >= 0x03090000 and ("TROUPE_PINS" in os.environ or "TROUPE_FOLDERS" in os.environ):
        # Under another name, so that the child neither loads the whole package nor loses an installed one.
        _package = sys.modules["_troupe_pins"] = types.ModuleType("_troupe_pins")
        _package.__path__ = [os.path.join(os.path.dirname(_folder), "troupe")]
        _pins = importlib.import_module("_troupe_pins.pins")
        if "TROUPE_PINS" in os.environ:
            _pins.pin_child(os.environ["TROUPE_PINS"])
        if "TROUPE_FOLDERS" in os.environ:
            _pins.redirect_child(os.environ["TROUPE_FOLDERS"])
    # That of the installation comes next. If there is none, `site` expects the ImportError.
    _own_module = sys.modules.pop("sitecustomize")
    importlib.import_module("sitecustomize")
