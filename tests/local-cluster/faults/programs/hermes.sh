# shellcheck shell=bash
# A relayer between two chains of wasmd, with a transfer every few seconds. It follows the script of wasmd.

version() { hermes version 2>/dev/null | sed -n 's/^hermes //p'; }

start_partners() {
  for n in 1 2; do
    create_chain "chain-$n" "$n"
    wasmd start --home "$n" --rpc.laddr "tcp://127.0.0.1:${n}6657" --p2p.laddr "tcp://127.0.0.1:${n}6656" --p2p.pex=false \
      --grpc.address "127.0.0.1:${n}9090" --api.enable=false --rpc.pprof_laddr= &>"$n.log" &
    retry get "${n}6657/block?height=2"
  done
}

on_first_chain() { wasmd "$@" --home /mnt/partners/1 --keyring-backend test; }
send() { on_first_chain tx "$@" --chain-id chain-1 --node tcp://127.0.0.1:16657 --yes; }

write_configuration() {
  cat <<END
global = { log_level = 'info' }
rest = { enabled = true, host = '127.0.0.1', port = 3000 }
telemetry = { enabled = true, host = '127.0.0.1', port = 3001 }
[mode]
clients = { enabled = true, refresh = true, misbehaviour = false }
connections = { enabled = false }
channels = { enabled = false }
packets = { enabled = true, clear_on_start = false, clear_interval = 0, tx_confirmation = true }
END
  for n in 1 2; do
    cat <<END
[[chains]]
id = 'chain-$n'
type = 'CosmosSdk'
rpc_addr = 'http://127.0.0.1:${n}6657'
grpc_addr = 'http://127.0.0.1:${n}9090'
event_source = { mode = 'push', url = 'ws://127.0.0.1:${n}6657/websocket', batch_delay = '200ms' }
account_prefix = 'wasm'
key_name = 'relayer'
key_store_folder = '/mnt/data/keys'
store_prefix = 'ibc'
max_gas = 10000000
gas_multiplier = 1.5
gas_price = { price = 0.001, denom = 'stake' }
clock_drift = '15s'
END
  done
}

import_key() { hermes --config config.toml keys add --overwrite --chain "$1" --mnemonic-file /dev/stdin; }

prepare_relayer() {
  write_configuration >config.toml
  on_first_chain keys add sender
  send bank send node0 "$(on_first_chain keys show sender -a)" 1000000stake
  for n in 1 2; do jq -j .secret "/mnt/partners/$n/key_seed.json" | import_key "chain-$n"; done
  timeout 300 hermes --config config.toml create channel --a-chain chain-1 --b-chain chain-2 --a-port transfer --b-port transfer \
    --new-client-connection --yes
  local receiver
  receiver=$(on_first_chain keys show sender -a)
  while sleep 4; do send ibc-transfer transfer transfer channel-0 "$receiver" 1stake --from sender || true; done &>/dev/null &
}
run_relayer() { launch hermes --config /mnt/data/config.toml start; }
# Asks the receiving chain, since a damage may take the relayer's metrics.
count_deliveries() { get '26657/tx_search?query="recv_packet.packet_sequence>0"&per_page=1' | jq -r .result.total_count; }
before_start() { DELIVERED=$(count_deliveries); }
progress_of_relayer() { echo $(($(count_deliveries) - DELIVERED)); }

# Gives the relayer a new account on the second chain, with this balance if any.
replace_wallet() {
  local account second=(--home /mnt/partners/2 --keyring-backend test)
  account=$(wasmd keys add "wallet$#" --output json "${second[@]}")
  jq -j .mnemonic <<<"$account" | import_key chain-2
  (($# == 0)) || wasmd tx bank send node0 "$(jq -r .address <<<"$account")" "$1" --chain-id chain-2 --yes "${second[@]}"
}
