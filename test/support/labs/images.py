"""Container images for tests and benchmarks, made of Debian's static busybox, and a registry on loopback that has them."""
import atexit
import gzip
import hashlib
import http.server
import io
import json
import os
import shutil
import subprocess
import tarfile
import threading
import urllib.error
import urllib.request
from typing import Any, Callable

from cluster import Failed, Skipped, wait
from fetch import fetched

BUSYBOX = "/bin/busybox"
NAMES = ("sh sleep cat echo httpd wget id ls env ps kill mkdir touch test head dd true false pwd grep seq stat nc "
         "hostname tr cut tar chmod").split()


def need(*programs: str) -> None:
    """Skipped where this host lacks one of them, or could not run containers anyway."""
    if os.getuid() != 0:
        raise Skipped("containers need root")
    for program in programs or ("runc", "skopeo", "umoci"):
        if not shutil.which(program):
            raise Skipped("no %s here" % program)
    if not os.path.exists(BUSYBOX):
        raise Skipped("no busybox-static here")
    with open("/proc/self/mountinfo", encoding="utf-8") as mounts:
        if not any(line.split()[4] == "/" for line in mounts):
            raise Skipped("runc cannot give a container its root in a chroot")


def layer(files: dict[str, str | bytes | None], links: bool = True, owners: dict[str, int] | None = None) -> bytes:
    """A layer of the files {path: text}, None for a folder, and busybox with its names. owners: {path: uid}, root's else."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        if links:
            tar.add(BUSYBOX, "bin/busybox")
            for name in NAMES:
                link = tarfile.TarInfo("bin/" + name)
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(link)
        for path, text in files.items():
            entry = tarfile.TarInfo(path)
            entry.mode = 0o755
            entry.uid = entry.gid = (owners or {}).get(path, 0)
            if text is None:
                entry.type = tarfile.DIRTYPE
                tar.addfile(entry)
            else:
                data = text if isinstance(text, bytes) else text.encode()
                entry.size = len(data)
                tar.addfile(entry, io.BytesIO(data))
    return out.getvalue()


def write_image(folder: str, tag: str, layers: list[bytes], config: dict[str, Any],
                compress: Callable[[bytes], bytes] = lambda tar: gzip.compress(tar, 1, mtime=0), media_type: str = "tar+gzip",
                overrides: dict[str, Any] | None = None) -> None:
    """Adds an image to the OCI layout in the folder. `overrides` replaces top-level keys of its configuration."""
    blobs = os.path.join(folder, "blobs", "sha256")
    os.makedirs(blobs, exist_ok=True)

    def blob(data: bytes, kind: str) -> dict[str, Any]:
        digest = hashlib.sha256(data).hexdigest()
        with open(os.path.join(blobs, digest), "wb") as f:
            f.write(data)
        return {"mediaType": "application/vnd.oci.image.%s" % kind, "digest": "sha256:" + digest, "size": len(data)}

    packed = [blob(compress(one), "layer.v1." + media_type) for one in layers]
    image = {"architecture": "amd64" if os.uname().machine == "x86_64" else "arm64", "os": "linux", "config": config,
             "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(one).hexdigest() for one in layers]}}
    image.update(overrides or {})
    manifest = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                "config": blob(json.dumps(image).encode(), "config.v1+json"), "layers": packed}
    entry = blob(json.dumps(manifest).encode(), "manifest.v1+json")
    entry["annotations"] = {"org.opencontainers.image.ref.name": tag}
    path = os.path.join(folder, "index.json")
    index: dict[str, Any] = {"schemaVersion": 2, "manifests": []}
    if os.path.exists(path):
        with open(path, encoding="utf-8") as f:
            index = json.load(f)
    index["manifests"].append(entry)
    with open(path, "w", encoding="utf-8") as f:
        json.dump(index, f)
    with open(os.path.join(folder, "oci-layout"), "w", encoding="utf-8") as f:
        f.write('{"imageLayoutVersion": "1.0.0"}')


def registry_program() -> str:
    return str(shutil.which("docker-registry") or fetched(["docker-registry"], "usr/bin/docker-registry"))


class Registry:
    """Debian's docker-registry, on one loopback address."""

    def __init__(self, directory: str, addr: str, htpasswd: str = "") -> None:
        """With `htpasswd`, the path of such a file, every request needs a login."""
        self.addr = addr
        self.directory = os.path.join(directory, "registry")
        self.log = os.path.join(directory, "registry.log")
        program = registry_program()
        os.makedirs(self.directory)
        config = os.path.join(directory, "registry.yml")
        with open(config, "w", encoding="utf-8") as f:
            f.write("version: 0.1\nstorage: {filesystem: {rootdirectory: %s}}\nhttp: {addr: '%s'}\n" % (self.directory, addr))
            if htpasswd:
                f.write("auth: {htpasswd: {realm: test, path: %s}}\n" % htpasswd)
        with open(self.log, "wb") as out:
            self.process = subprocess.Popen([program, "serve", config], stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        atexit.register(self.stop)
        wait("the registry", self.answers, 30)

    def answers(self) -> bool:
        try:
            with urllib.request.urlopen("http://%s/v2/" % self.addr, timeout=2) as answer:
                return bool(answer.status == 200)
        except urllib.error.HTTPError as e:
            return e.code == 401
        except OSError:
            return False

    def push(self, layout: str, tag: str, name: str, login: str = "") -> None:
        flags = ["--dest-creds", login] if login else []
        done = subprocess.run(["skopeo", "copy", "-q", "--dest-tls-verify=false", *flags, "oci:%s:%s" % (layout, tag),
                               "docker://%s/%s" % (self.addr, name)], capture_output=True, text=True, check=False, timeout=60)
        if done.returncode:
            raise Failed("skopeo copy: " + done.stderr)

    def asked(self, what: str) -> int:
        """How many GET requests there were for a path with `what` in it."""
        with open(self.log, encoding="utf-8", errors="replace") as f:
            return sum('"GET ' in line and what in line for line in f)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()


class Busy(http.server.ThreadingHTTPServer):
    """Stands before a registry, and answers `status` for the first few requests whose path has `part` in it."""

    daemon_threads = True

    def __init__(self, addr: str, registry: str, refusals: int, status: int = 429, part: str = "") -> None:
        host, port = addr.split(":")
        self.registry, self.refusals, self.status, self.part = registry, refusals, status, part
        super().__init__((host, int(port)), BusyHandler)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class BusyHandler(http.server.BaseHTTPRequestHandler):
    """Hands on what it does not refuse. Without a registry, the version check succeeds."""

    server: Busy

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def do_GET(self) -> None:
        if self.server.refusals > 0 and self.path != "/v2/" and self.server.part in self.path:
            self.server.refusals -= 1
            self.send_response(self.server.status)
            self.send_header("Retry-After", "1")
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        if not self.server.registry:
            self.send_response(200)
            self.end_headers()
            return
        request = urllib.request.Request("http://%s%s" % (self.server.registry, self.path), method=self.command)
        for name in ("Accept", "Range"):
            if self.headers.get(name):
                request.add_header(name, ", ".join(self.headers.get_all(name)))
        try:
            answer = urllib.request.urlopen(request, timeout=30)
        except urllib.error.HTTPError as e:
            answer = e
        with answer:
            body = answer.read()
            self.send_response(answer.status)
            for name in ("Content-Type", "Docker-Content-Digest", "Docker-Distribution-Api-Version"):
                if answer.headers.get(name):
                    self.send_header(name, answer.headers[name])
            self.send_header("Content-Length", answer.headers.get("Content-Length") or str(len(body)))
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

    do_HEAD = do_GET
