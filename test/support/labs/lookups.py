"""libkith from Python: what the applications of a host find, read from its lookup file without a request to its daemon."""
import ctypes
import functools
import glob
import os

ENDPOINTS_MAX = 64


class Endpoint(ctypes.Structure):
    """struct kith_endpoint of include/kith/kith.h."""

    _fields_ = [("instance", ctypes.c_uint8 * 16), ("node", ctypes.c_uint8 * 16), ("weight", ctypes.c_uint32),
                ("distance_us", ctypes.c_uint32), ("port", ctypes.c_uint16), ("addr", ctypes.c_char * 136),
                ("port_name", ctypes.c_char * 72), ("node_name", ctypes.c_char * 72)]


def find_library(build: str) -> str:
    """Its directory differs between releases."""
    return min(glob.glob(os.path.join(build, "src/**/libkith.so"), recursive=True), key=lambda path: not os.path.exists(path))


@functools.cache
def load(build: str) -> ctypes.CDLL:
    library = ctypes.CDLL(find_library(build))
    library.kith_open.restype = ctypes.c_void_p
    library.kith_lookup.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_void_p, ctypes.POINTER(Endpoint), ctypes.c_size_t,
                                    ctypes.c_void_p]
    library.kith_close.argtypes = [ctypes.c_void_p]
    return library


class Lookups:
    """Of the daemon with this data directory. Use as a context."""

    def __init__(self, build: str, data: str) -> None:
        self.library = load(build)
        self.reader = self.library.kith_open(os.fsencode(os.path.join(data, "lookup")))
        self.found = (Endpoint * ENDPOINTS_MAX)()

    def __enter__(self) -> "Lookups":
        return self

    def __exit__(self, *_: object) -> None:
        self.library.kith_close(self.reader)

    def hosts(self, service: str) -> list[str]:
        """The host of each healthy endpoint, for at most ENDPOINTS_MAX. An unknown service has none."""
        count = self.library.kith_lookup(self.reader, service.encode(), None, self.found, ENDPOINTS_MAX, None)
        return [endpoint.node_name.decode() for endpoint in self.found[:max(0, min(count, ENDPOINTS_MAX))]]
