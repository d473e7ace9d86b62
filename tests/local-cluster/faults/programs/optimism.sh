# shellcheck shell=bash
# shellcheck disable=SC2086 # one word per flag
# The pair of a sequencer and its L1. One of the pair is damaged, and the other is its partner.

SEQUENCER="$OP_NODE $SEQUENCING --p2p.disable --l1 http://127.0.0.1:7545 --l2 http://127.0.0.1:8551"

version() { echo "$VERSION"; }

start_partners() {
  op-geth init --datadir l1 l1.json
  $L1 --datadir l1 --http.port 7545 &>l1.log &
  retry call 7545 eth_blockNumber
}

prepare_execution() {
  cp /mnt/partners/jwt .
  op-geth init --datadir . /mnt/partners/l2.json
}
# op-node does not notice that its execution client has gone back to older data.
before_start() { [[ $ROLE != execution ]] || start_helper drive_execution; }
drive_execution() {
  retry call 8545 eth_blockNumber
  exec env --chdir /mnt/partners $SEQUENCER
}
run_execution() { launch $OP_GETH --datadir /mnt/data; }
progress_of_execution() { call 8545 eth_blockNumber | jq -r .result; }

prepare_sequencer() {
  cp /mnt/partners/{jwt,rollup.json,l1-chain.json} .
  op-geth init --datadir /mnt/partners/l2 /mnt/partners/l2.json
  env --chdir /mnt/partners $OP_GETH --datadir l2 &>/mnt/partners/l2.log &
  retry call 8545 eth_blockNumber
}
run_sequencer() { launch $SEQUENCER --safedb.path /mnt/data/safedb; }
# It answers 0 until it has asked its execution client.
progress_of_sequencer() { call 9545 optimism_syncStatus | jq '.result.unsafe_l2.number | select(. > 0)'; }
