// Simulates Web3Signer 26.4.2 for the keys of a development chain: its routes, its health check, and its rules against double
// and surround votes (`AttestationValidator.java`), in memory. It trusts the signing root of a request.
import {createServer} from "node:http";
import {interopSecretKey} from "@lodestar/state-transition";

const [indices, protection] = process.argv.slice(2);
const isProtected = protection !== "--slashing-protection-enabled=false";
const keys = new Map(indices.split(",").map((index) => interopSecretKey(Number(index)))
  .map((secret) => [secret.toPublicKey().toHex(), {secret, votes: [], blocks: new Map()}]));

function maySign({votes, blocks}, {type, signingRoot: root, attestation, beacon_block: proposal}) {
  if (type === "BLOCK_V2") {
    const {slot} = proposal.block ?? proposal.block_header;
    if (!blocks.has(slot)) blocks.set(slot, root);
    return blocks.get(slot) === root;
  }
  if (type !== "ATTESTATION") return true;
  const [source, target] = [attestation.source, attestation.target].map(({epoch}) => Number(epoch));
  const conflicts = (vote) =>
    vote.target === target ? vote.root !== root : (vote.source - source) * (vote.target - target) < 0;
  return !votes.some(conflicts) && votes.push({source, target, root}) > 0;
}

function answer(request, body) {
  if (request.url === "/upcheck") return [200, "OK"];
  if (request.url === "/api/v1/eth2/publicKeys") return [200, [...keys.keys()]];
  if (request.url === "/healthcheck") {
    const ids = ["default-check", "keys-check", ...(isProtected ? ["slashing-protection-db-health-check"] : [])];
    return [200, {status: "UP", checks: ids.map((id) => ({id, status: "UP"})), outcome: "UP"}];
  }
  const key = keys.get(request.url.replace("/api/v1/eth2/sign/", ""));
  if (!key) return [404, "Not Found"];
  const asked = JSON.parse(body);
  if (isProtected && !maySign(key, asked)) return [412, "Precondition Failed"];
  if (asked.type === "ATTESTATION") console.log(JSON.stringify({at: Date.now(), from: request.socket.remoteAddress}));
  return [200, {signature: key.secret.sign(Buffer.from(asked.signingRoot.slice(2), "hex")).toHex()}];
}

createServer(async (request, response) => {
  let body = "";
  for await (const chunk of request) body += chunk;
  const [status, content] = answer(request, body);
  const isText = typeof content === "string";
  response.writeHead(status, {"content-type": isText ? "text/plain" : "application/json"});
  response.end(isText ? content : JSON.stringify(content));
}).listen(9000, "0.0.0.0");
