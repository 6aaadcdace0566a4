import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/price":
            result = json.dumps(3 * order["cups"])
        else:
            result = json.dumps(f"{order['cups']} cups of tea for {order['total']} euros")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(result.encode())


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
