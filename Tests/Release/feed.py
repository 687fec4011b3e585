"""A NuGet feed on loopback that only takes packages. Usage: feed.py CERTIFICATE KEY API_KEY FOLDER. Prints its port."""
import http.server
import io
import json
import pathlib
import ssl
import sys
import zipfile

certificate, key, api_key, folder = sys.argv[1:]


class Feed(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        kinds = {"PackagePublish/2.0.0": "nupkg", "SymbolPackagePublish/4.9.0": "snupkg"}
        resources = [{"@type": kind, "@id": f"https://{self.headers['Host']}/{path}"} for kind, path in kinds.items()]
        self.answer(200, json.dumps({"version": "3.0.0", "resources": resources}).encode())

    def do_PUT(self):
        # NuGet sends a form with one file, in chunks.
        form = bytearray()
        if self.headers["Transfer-Encoding"] == "chunked":
            while size := int(self.rfile.readline(), 16):
                form += self.rfile.read(size + 2)[:-2]
            self.rfile.readline()
        if self.headers["X-NuGet-ApiKey"] != api_key:
            return self.answer(403)
        if not form:
            return self.answer(400)
        package = form[form.index(b"\r\n\r\n") + 4:form.rindex(b"\r\n--")]
        name = next(name for name in zipfile.ZipFile(io.BytesIO(package)).namelist() if name.endswith(".nuspec"))
        file = pathlib.Path(folder, pathlib.Path(name).name).with_suffix("." + self.path.strip("/"))
        if file.exists():
            return self.answer(409)
        file.write_bytes(package)
        self.answer(201)


server = http.server.HTTPServer(("127.0.0.1", 0), Feed)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(certificate, key)
server.socket = tls.wrap_socket(server.socket, server_side=True)
print(server.server_port, flush=True)
server.serve_forever()
