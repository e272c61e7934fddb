"""Finds the murmurate program."""

import os
import shutil
import sys
from importlib import metadata
from pathlib import Path

from ._errors import MurmurateError

_PROGRAM = "murmurate.exe" if sys.platform == "win32" else "murmurate"


def find_daemon() -> str:
    """Returns the path of the program: MURMURATE_BINARY, or else the packaged one, or else the one on PATH."""
    chosen = os.environ.get("MURMURATE_BINARY")
    if chosen:
        if not _is_executable(Path(chosen)):
            raise MurmurateError(
                f"MURMURATE_BINARY is {chosen!r}, which is not an executable file. "
                "Set it to the path of the murmurate program, or unset it."
            )
        return os.path.abspath(chosen)

    found = _find_packaged() or shutil.which(_PROGRAM)
    if found is None:
        raise MurmurateError(
            "The murmurate program was not found. Install the wheel that carries it "
            "(there is one for Linux, macOS and Windows, on x86-64 and arm64), "
            "put the program on PATH, or set MURMURATE_BINARY to its path."
        )
    return os.path.abspath(found)


def _find_packaged() -> Path | None:
    """Returns the program that was installed with this copy of the package. Its directory need not be on PATH."""
    site = Path(__file__).parent.parent

    # `pip install --target` moves the program here after it has recorded another path.
    candidates = [site / "bin" / _PROGRAM]
    for distribution in metadata.distributions(name="murmurate", path=[str(site)]):
        recorded = distribution.files or []
        candidates += [site / file for file in recorded if file.name == _PROGRAM]
    return next(filter(_is_executable, candidates), None)


def _is_executable(file: Path) -> bool:
    return os.access(file, os.X_OK) and file.is_file()
