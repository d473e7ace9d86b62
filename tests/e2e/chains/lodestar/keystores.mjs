// Writes the key stores of the first COUNT validators of a development chain into FOLDER, in the layout of Lodestar. Its own
// `--dumpTestnetFiles` uses a key derivation that would take minutes for each import of a hundred keys.
// Arguments: FOLDER COUNT. Runs as the text of `node --eval` in the folder of the packages, where the imports resolve.
import fs from "node:fs";
import { Keystore } from "@chainsafe/bls-keystore";
import { interopSecretKey } from "@lodestar/state-transition";

const [folder, count] = process.argv.slice(1);
const derivation = { function: "pbkdf2", params: { dklen: 32, c: 2, prf: "hmac-sha256", salt: "00".repeat(32) } };
fs.mkdirSync(`${folder}/secrets`, { recursive: true });
for (let index = 0; index < Number(count); index++) {
  const [secret, password] = [interopSecretKey(index), `password ${index}`];
  const store = await Keystore.create(password, secret.toBytes(), secret.toPublicKey().toBytes(), "", null, derivation);
  fs.mkdirSync(`${folder}/keystores/0x${store.pubkey}`, { recursive: true });
  fs.writeFileSync(`${folder}/keystores/0x${store.pubkey}/voting-keystore.json`, store.stringify());
  fs.writeFileSync(`${folder}/secrets/0x${store.pubkey}`, password);
}
