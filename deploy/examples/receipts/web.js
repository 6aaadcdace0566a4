const http = require("node:http");
const BUS = "http://bus.kith.internal";

async function order(body) {
  const price = await fetch(`${BUS}/call/price`, {method: "POST", body});
  if (!price.ok) return price;
  const job = {...JSON.parse(body), total: await price.json()};
  return fetch(`${BUS}/queue/receipts`, {method: "POST", body: JSON.stringify(job)});
}

http.createServer(async (request, response) => {
  try {
    let body = "";
    for await (const chunk of request) body += chunk;
    const id = encodeURIComponent(request.url.slice(1));
    const reply = await (request.method === "POST" ? order(body) : fetch(`${BUS}/results/${id}?wait=10s`));
    response.writeHead(reply.status).end(await reply.text());
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
}).listen(8000);
