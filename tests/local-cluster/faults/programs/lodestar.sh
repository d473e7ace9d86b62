# shellcheck shell=bash
# A beacon node and a validator client. Their partner is a beacon node with most of the validators.

# With this variable bcrypto needs no native module.
export NODE_BACKEND=js
LODESTAR=(node /mnt/node_modules/.bin/lodestar)
# The partner's validators must run by then: after an epoch without blocks it counts as syncing.
GENESIS=$((EPOCHSECONDS + 60))
BEACON=(dev --discv5=false --listenAddress 127.0.0.1 --genesisTime "$GENESIS" --rest.namespace '*')

version() { jq -r .version /mnt/node_modules/@chainsafe/lodestar/package.json; }

configure() { echo '{"network": "dev", "params.SECONDS_PER_SLOT": "3"}' >config.json; }

start_partners() {
  configure
  nice -n -10 "${LODESTAR[@]}" "${BEACON[@]}" --rcConfig config.json --dataDir beacon --startValidators 3..7 &>beacon.log &
  retry get 9596/eth/v1/beacon/genesis
}

prepare_validator() {
  configure
  env --chdir /mnt node --input-type module --eval "$(</mnt/keystores.mjs)" /mnt/data 3
}
run_validator() { launch "${LODESTAR[@]}" validator --network dev --rcConfig config.json --dataDir /mnt/data; }
progress_of_validator() { grep Published /mnt/log | grep -vc count=0; }

prepare_beacon() { configure; }
run_beacon() { launch "${LODESTAR[@]}" "${BEACON[@]}" --rcConfig config.json --dataDir /mnt/data --port 9001 --rest.port 9597; }
progress_of_beacon() { get 9597/eth/v1/node/syncing | jq -r .data.head_slot; }

before_start() { [[ $ROLE != beacon ]] || start_helper connect_to_partner; }
connect_to_partner() {
  local peer
  peer=$(get 9596/eth/v1/node/identity | jq -r .data.peer_id)
  while sleep 2; do
    get "9597/eth/v1/lodestar/connect_peer?peerId=$peer&multiaddr=/ip4/127.0.0.1/tcp/9000" -X POST || true
  done
}
