"""Gives .github/check-packages.py a good package, and the same package with one fault at a time."""
import pathlib
import subprocess
import sys
import tempfile
import zipfile

CHECK = pathlib.Path(__file__).parents[2] / ".github/check-packages.py"
GOOD = """<package xmlns="urn:nuspec"><metadata>
    <id>Orleans.Raft.A</id><version>1.2.3</version><authors>We</authors><description>Text</description>
    <license>MIT</license><readme>README.md</readme>
    <dependencies><group><dependency id="Other" version="[10.4.2-alpha.1, 11.0.0-a)" /></group></dependencies>
</metadata></package>"""
TOOL = '<DotNetCliTool><Packages><RuntimeIdentifierPackage Id="Orleans.Raft.A.any" /></Packages></DotNetCliTool>'


def check(specification, files=None):
    with tempfile.TemporaryDirectory() as folder:
        with zipfile.ZipFile(f"{folder}/Orleans.Raft.A.1.2.3.nupkg", "w") as package:
            for name, text in {"A.nuspec": specification, "README.md": "", **(files or {})}.items():
                package.writestr(name, text)
        return subprocess.run([sys.executable, CHECK, folder, "1.2.3"], capture_output=True, text=True)


assert check(GOOD).returncode == 0, check(GOOD).stderr
for reason, result in {
    "must begin with a letter": check(GOOD.replace("11.0.0-a", "11.0.0-0")),
    "has the version 1.2.30": check(GOOD.replace("1.2.3", "1.2.30")),
    "has no license": check(GOOD.replace("MIT", "")),
    "lacks its readme": check(GOOD.replace("README", "OTHER")),
    "characters in its description": check(GOOD.replace("Text", "x" * 4001)),
    "not in this release": check(GOOD.replace("Other", "Orleans.Raft.B")),
    "needs Orleans.Raft.A.any": check(GOOD, {"tools/any/DotnetToolSettings.xml": TOOL}),
    "has no symbols": check(GOOD, {"lib/A.dll": ""}),
}.items():
    assert result.returncode == 1 and reason in result.stderr, f"Expected '{reason}', got: {result.stderr}"
