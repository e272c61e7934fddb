"""Builds the Python packages.

`client` writes the source archive and the wheel for any platform.
`daemon` writes the wheel for one platform, with the program as a script.
pip then puts the program itself on PATH, with no Python wrapper around it.

The package's build backend, flit, cannot make a wheel for one platform.
This needs only the standard library, and a test compares its wheel with flit's.
"""

import argparse
import base64
import csv
import hashlib
import io
import stat
import tarfile
import time
import tomllib
import zipfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "contrib" / "python"
PROJECT = tomllib.loads((SOURCE / "pyproject.toml").read_text("utf-8"))["project"]

# Python spells 1.2.0-rc.1 as 1.2.0rc1.
VERSION = PROJECT["version"].replace("-alpha.", "a").replace("-beta.", "b").replace("-rc.", "rc")
RELEASE = f"murmurate-{VERSION}"

# The Linux binaries are static, so one wheel serves both glibc and musl.
# `pip install --platform` compares these names literally, so list the usual ones.
LINUX = ["manylinux2014", "manylinux_2_17", "musllinux_1_1", "musllinux_1_2"]

# Go 1.27 needs macOS 13.
PLATFORM_TAGS = {
    "darwin/amd64": ["macosx_13_0_x86_64"],
    "darwin/arm64": ["macosx_13_0_arm64"],
    "linux/amd64": [f"{libc}_x86_64" for libc in LINUX],
    "linux/arm64": [f"{libc}_aarch64" for libc in LINUX],
    "windows/amd64": ["win_amd64"],
    "windows/arm64": ["win_arm64"],
}

Files = dict[str, bytes]


def build_client(out: Path) -> None:
    for pattern in ("murmurate-*.whl", "murmurate-[0-9]*.tar.gz"):
        for earlier in out.glob(pattern):
            earlier.unlink()
    write_source_archive(out)
    write_wheel(out, ["any"], {}, read(PROJECT["license-files"]))


def build_daemon(out: Path, platform: str, binary: Path, third_party: Path) -> None:
    program = "murmurate.exe" if platform.startswith("windows/") else "murmurate"
    licenses = read(PROJECT["license-files"])
    licenses["THIRD_PARTY_LICENSES"] = third_party.read_bytes()
    write_wheel(out, PLATFORM_TAGS[platform], {program: binary.read_bytes()}, licenses)


def write_source_archive(out: Path) -> None:
    files = read(["pyproject.toml", PROJECT["readme"], *PROJECT["license-files"]])
    files |= under("src", modules())
    files["PKG-INFO"] = metadata(PROJECT["license-files"])
    with tarfile.open(out / f"{RELEASE}.tar.gz", "w:gz") as archive:
        for name, content in under(RELEASE, files).items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            entry.mtime = int(time.time())  # a wheel cannot hold the default, 1970
            archive.addfile(entry, io.BytesIO(content))


def write_wheel(out: Path, tags: list[str], scripts: Files, licenses: Files) -> None:
    info = f"{RELEASE}.dist-info"
    executables = under(f"{RELEASE}.data/scripts", scripts)
    files = modules() | executables | under(f"{info}/licenses", licenses)
    files[f"{info}/entry_points.txt"] = entry_points()
    files[f"{info}/METADATA"] = metadata(list(licenses))
    files[f"{info}/WHEEL"] = wheel_metadata(tags)
    files[f"{info}/RECORD"] = record(files, f"{info}/RECORD")

    path = out / f"{RELEASE}-py3-none-{'.'.join(tags)}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            mode = 0o755 if name in executables else 0o644
            entry = zipfile.ZipInfo(name)
            # pip keeps the executable bit only if the mode says "regular file".
            entry.external_attr = (stat.S_IFREG | mode) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)


def read(names: list[str]) -> Files:
    return {name: (SOURCE / name).read_bytes() for name in names}


def under(directory: str, files: Files) -> Files:
    return {f"{directory}/{name}": content for name, content in files.items()}


def modules() -> Files:
    src = SOURCE / "src"
    paths = [*sorted(src.glob("murmurate/**/*.py")), src / "murmurate/py.typed"]
    return {path.relative_to(src).as_posix(): path.read_bytes() for path in paths}


def metadata(license_files: list[str]) -> bytes:
    lines = [
        "Metadata-Version: 2.4",
        f"Name: {PROJECT['name']}",
        f"Version: {VERSION}",
        f"Summary: {PROJECT['description']}",
        f"Requires-Python: {PROJECT['requires-python']}",
        "Description-Content-Type: text/markdown",
        f"License-Expression: {PROJECT['license']}",
    ]
    lines += [f"Classifier: {name}" for name in PROJECT["classifiers"]]
    lines += [f"License-File: {name}" for name in license_files]
    lines += [f"Requires-Dist: {name}" for name in PROJECT["dependencies"]]
    lines += [f"Project-URL: {name}, {url}" for name, url in PROJECT["urls"].items()]
    readme = (SOURCE / PROJECT["readme"]).read_text("utf-8")
    return as_file([*lines, "", readme])


def entry_points() -> bytes:
    lines = []
    for group, entries in PROJECT.get("entry-points", {}).items():
        lines.append(f"[{group}]")
        lines += [f"{name}={target}" for name, target in entries.items()]
        lines.append("")
    return as_file(lines)


def wheel_metadata(tags: list[str]) -> bytes:
    pure = "true" if tags == ["any"] else "false"
    lines = ["Wheel-Version: 1.0", "Generator: murmurate", f"Root-Is-Purelib: {pure}"]
    lines += [f"Tag: py3-none-{tag}" for tag in tags]
    return as_file(lines)


def as_file(lines: list[str]) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode()


def record(files: Files, own_name: str) -> bytes:
    """Returns the wheel's list of files, with their hashes and sizes."""
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest())
        rows.writerow([name, "sha256=" + digest.decode().rstrip("="), len(content)])
    rows.writerow([own_name, "", ""])
    return text.getvalue().encode()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("client").add_argument("out", type=Path)
    daemon = commands.add_parser("daemon")
    daemon.add_argument("out", type=Path)
    daemon.add_argument("platform", choices=PLATFORM_TAGS)
    daemon.add_argument("binary", type=Path)
    daemon.add_argument("licenses", type=Path)

    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    if args.command == "client":
        build_client(args.out)
    else:
        build_daemon(args.out, args.platform, args.binary, args.licenses)


if __name__ == "__main__":
    main()
