# shellcheck shell=bash
# The only validator of a Cosmos SDK chain.

version() { echo "$WASMD_VERSION"; }

# Creates the home of the chain with this id in this folder.
create_chain() {
  wasmd testnet init-files --v 1 -o "/mnt/tmp/$1" --chain-id "$1" --keyring-backend test --single-host --commit-timeout 1s \
    --starting-ip-address 127.0.0.1 --node-daemon-home home --minimum-gas-prices 0stake
  cp -aT "/mnt/tmp/$1/node0/home" "$2"
}

prepare_node() {
  create_chain faults .
  edit_json config/genesis.json '.app_state.gov.params += {voting_period: "12s", expedited_voting_period: "6s"}'
}
run_node() { launch wasmd start --home /mnt/data --rpc.laddr tcp://127.0.0.1:26657 --p2p.pex=false; }
progress_of_node() { get 26657/status | jq -r .result.sync_info.latest_block_height; }

transact() {
  local hash
  hash=$(wasmd tx "$@" --home . --chain-id faults --keyring-backend test --from node0 --gas 500000 --yes -o json | jq -r .txhash)
  retry get "26657/tx?hash=0x$hash"
}

reach_upgrade() {
  transact upgrade software-upgrade v2 --upgrade-height $(($(progress_of_node) + 22)) --title v2 --summary v2 --no-validate \
    --deposit 10000000stake
  transact gov vote 1 yes
  retry test -f data/upgrade-info.json
}

# An intact database with other content, as after a release that computes differently.
use_other_state() {
  cp -aT . /mnt/partners/other
  wasmd comet unsafe-reset-all --home /mnt/partners/other
  edit_json /mnt/partners/other/config/genesis.json '.app_state.gov.params.voting_period = "13s"'
  start_helper wasmd start --home /mnt/partners/other --rpc.laddr tcp://127.0.0.1:26657 --halt-height 3
  retry get '26657/block?height=3'
  stop KILL
  rm -r data/application.db
  cp -r /mnt/partners/other/data/application.db data
  own_data
}
