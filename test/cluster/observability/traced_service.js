// A web service that OpenTelemetry instruments, for long_traces.py: node traced_service.js ADDRESS PORT
// It calls $NEXT if that is set. The exporter is configured by the standard OTEL_ variables.
'use strict';
const {context, propagation, trace} = require('@opentelemetry/api');
const {AsyncLocalStorageContextManager} = require('@opentelemetry/context-async-hooks');
const {W3CTraceContextPropagator} = require('@opentelemetry/core');
const {OTLPTraceExporter} = require('@opentelemetry/exporter-trace-otlp-proto');
const {HttpInstrumentation} = require('@opentelemetry/instrumentation-http');
const {detectResources, envDetector} = require('@opentelemetry/resources');
const {SimpleSpanProcessor, TracerProvider} = require('@opentelemetry/sdk-trace');

context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({
  resource: detectResources({detectors: [envDetector]}),
  spanProcessors: [new SimpleSpanProcessor({exporter: new OTLPTraceExporter()})],
}));
new HttpInstrumentation().enable();

const http = require('http');  // after the instrumentation, which patches it

http.createServer((request, response) => {
  if (request.url === '/drop')
    request.socket.destroy();
  else if (request.url.startsWith('/checkout') && process.env.NEXT)
    http.get(process.env.NEXT + request.url, {agent: false}, next => next.pipe(response));
  else
    response.writeHead(request.url === '/broken' ? 500 : 200).end(JSON.stringify(request.headers));
}).listen(Number(process.argv[3]), process.argv[2]);
