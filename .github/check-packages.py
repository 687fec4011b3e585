"""Lists what the public NuGet gallery would refuse, or what users could not restore. Arguments: FOLDER VERSION."""
import pathlib
import re
import sys
import zipfile
from xml.etree import ElementTree

MAX_BYTES = 250 * 1024 * 1024
MAX_LENGTHS = {"id": 100, "version": 64, "description": 4000, "tags": 4000}


def is_refused(bound):
    """The gallery wants a label without a dot to begin with a letter."""
    label = bound.partition("-")[2]
    return label and "." not in label and not label[0].isalpha()


def find_problems(file, version):
    if file.stat().st_size > MAX_BYTES:
        yield "is larger than 250 MB"
    with zipfile.ZipFile(file) as package:
        if damaged := package.testzip():
            yield f"has a damaged file, {damaged}"
            return
        files = package.namelist()
        metadata = ElementTree.fromstring(package.read(next(name for name in files if name.endswith(".nuspec"))))
        # The tool's main package names those for each platform here.
        tools = [ElementTree.fromstring(package.read(name)) for name in files if name.endswith("/DotnetToolSettings.xml")]

    def text(name):
        return metadata.findtext(f".//{{*}}{name}", "")

    for name in "id", "authors", "description", "license":
        if not text(name):
            yield f"has no {name}"
    for name, length in MAX_LENGTHS.items():
        if len(text(name)) > length:
            yield f"has more than {length} characters in its {name}"
    if text("readme") not in files:
        yield "lacks its readme"
    # A package that needs a prerelease is one itself, and adds a label.
    if text("version") != version and not text("version").startswith(f"{version}-"):
        yield f"has the version {text('version')}"

    needed = [(one.get("id"), one.get("version")) for one in metadata.iterfind(".//{*}dependency")]
    needed += [(one.get("Id"), version) for tool in tools for one in tool.iterfind(".//RuntimeIdentifierPackage")]
    for name, bounds in needed:
        if any(map(is_refused, re.split(r"[\[\](), ]+", bounds))):
            yield f"needs {name} {bounds}, but a label without a dot must begin with a letter"
        if name.startswith("Orleans.Raft.") and not file.with_name(f"{name}.{bounds.strip('[]')}.nupkg").exists():
            yield f"needs {name} {bounds}, which is not in this release"
    if any(name.endswith(".dll") for name in files) and not file.with_suffix(".snupkg").exists():
        yield "has no symbols"


folder, release = sys.argv[1:]
packages = sorted(pathlib.Path(folder).glob("*.nupkg"))
problems = [f"{file.name} {problem}." for file in packages for problem in find_problems(file, release)]
if not packages:
    problems.append(f"{folder} has no package.")
if problems:
    sys.exit("\n".join([*problems, "Nothing was published."]))
