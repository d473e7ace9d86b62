# shellcheck shell=bash
# A development chain, on which geth is its own consensus client.

version() { geth version | sed -n 's/^Version: //p'; }
prepare_node() { echo '--dev --dev.period 1' >network; }
# shellcheck disable=SC2046 # one word per flag
run_node() { launch geth --datadir /mnt/data --nodiscover --nat none --cache 64 --http $(<network); }
progress_of_node() { call 8545 eth_blockNumber | jq -r .result; }
