// The server of otlp_receiver.py: node otlp_receiver.js DEFINITIONS DIRECTORY ADDRESS PORT [KEY CERTIFICATE]
// It reads how to respond from DIRECTORY/response.json, and appends each request to DIRECTORY/requests.jsonl.
'use strict';
const fs = require('fs');
const path = require('path');

const [definitions, directory, address, port, key, certificate] = process.argv.slice(2);
const collector = require(definitions).opentelemetry.proto.collector;
const SIGNALS = {
  logs: [collector.logs.v1.ExportLogsServiceRequest, collector.logs.v1.ExportLogsServiceResponse, 'rejectedLogRecords'],
  metrics: [collector.metrics.v1.ExportMetricsServiceRequest, collector.metrics.v1.ExportMetricsServiceResponse, 'rejectedDataPoints'],
  traces: [collector.trace.v1.ExportTraceServiceRequest, collector.trace.v1.ExportTraceServiceResponse, 'rejectedSpans'],
};

function handle(request, body, response) {
  const wanted = JSON.parse(fs.readFileSync(path.join(directory, 'response.json')));
  const record = {path: request.url, headers: request.headers, time: Date.now() / 1000, status: wanted.hang ? 0 : wanted.status};
  let reply = Buffer.from(wanted.message);
  try {
    const [Request, Response, rejected] = SIGNALS[path.basename(request.url)];
    const message = Request.toObject(Request.decode(body), {longs: String, bytes: String});
    if (record.status === 200) {
      const partial = wanted.rejected ? {partialSuccess: {[rejected]: wanted.rejected, errorMessage: wanted.message}} : {};
      record.message = message;
      reply = Response.encode(partial).finish();
    }
  } catch (error) {
    record.status = 400;
    record.error = reply = String(error);
  }
  fs.appendFileSync(path.join(directory, 'requests.jsonl'), JSON.stringify(record) + '\n');
  if (record.status === 0)
    return;
  response.setHeader('Content-Type', record.status === 200 ? 'application/x-protobuf' : 'text/plain');
  if (wanted.retry_after)
    response.setHeader('Retry-After', wanted.retry_after);
  response.writeHead(record.status).end(reply);
}

function receive(request, response) {
  const chunks = [];
  request.on('data', chunk => chunks.push(chunk));
  request.on('end', () => handle(request, Buffer.concat(chunks), response));
}

const server = key ? require('https').createServer({key: fs.readFileSync(key), cert: fs.readFileSync(certificate)}, receive)
                   : require('http').createServer(receive);
server.listen(Number(port), address, () => console.log('listening'));
// The test holds the other end of stdin, so the server does not outlive it.
process.stdin.on('end', () => process.exit()).resume();
