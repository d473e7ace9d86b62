# shellcheck shell=bash
# The only validator of a chain with the built-in key-value store.

version() { cometbft version; }
prepare_node() { cometbft init --home .; }
run_node() { launch cometbft start --home /mnt/data --proxy_app persistent_kvstore --p2p.pex=false; }
progress_of_node() { get 26657/status | jq -r .result.sync_info.latest_block_height; }
