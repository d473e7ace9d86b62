# Incidents of CometBFT nodes and their signers. README.md says how a report becomes a drill.
name: osmosis-panics-at-genesis
about: A new node runs the current release on an empty volume and panics while it loads the genesis file.
source: https://github.com/osmosis-labs/osmosis/issues/9477
network: {family: CometBFT, references: 2}
workloads:
- {name: node, new: true}
events:
- fault:
    crashLoop:
      exitCode: 2
      message: |
        panic: runtime error: invalid memory address or nil pointer dereference
        github.com/cosmos/cosmos-sdk/x/gov.InitGenesis(...)
  endedBy: [restore]
expect: alert
mayRepair: true
causes: [Configuration, UpgradeNeeded]
---
name: cronos-loses-sync
about: A node stops following the chain now and then, and catches up after a restart.
source: https://github.com/crypto-org-chain/cronos/issues/314
network: {family: CometBFT, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: cronos-cannot-replay-last-block
about: A node stops at one height, and once restarted fails to replay that block. New data ended it.
source: https://github.com/crypto-org-chain/cronos/issues/744
# Left out: the text of the error.
network: {family: CometBFT, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [restore]}
- {fault: crashLoop, afterRestart: true, endedBy: [restore]}
expect: alert
mayRepair: true
causes: [DataCorrupt, WrongState, Stalled]
---
name: validator-host-lacks-enclave-driver
about: After a reboot the host has no SGX driver, so the validator cannot start. A person installed the driver again.
source: https://github.com/crypto-com/thaler/issues/1034
# Left out: the validator was jailed later. The report quotes no log line.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: crashLoop, endedBy: [configuration]}
expect: alert
causes: [Configuration]
---
name: cronos-pruning-breaks-every-start
about: A node that prunes is stopped in good order and then panics at every start. It starts with pruning turned off.
source: https://github.com/crypto-org-chain/ethermint/issues/557
network: {family: CometBFT, references: 2}
workloads:
- {name: node}
events:
- fault:
    crashLoop:
      exitCode: 2
      message: "panic: Value missing for key [0 0 0 0 0 0 0 1 0 0 0 1] corresponding to nodeKey 73000000000000000100000001"
  endedBy: [configuration]
expect: alert
causes: [Configuration]
---
name: gaia-store-version-missing
about: Two nodes, one after the other, panic whenever they commit a block. A snapshot brought them back.
source: https://github.com/cosmos/gaia/issues/3291
# Shortened: the crashes were most of a day apart. Left out: the panic came back 5 to 24 hours after the snapshot.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: {crashLoop: {exitCode: 2, message: "panic: version does not exist"}}, targets: [nodes-0], endedBy: [restore]}
- {fault: {crashLoop: {exitCode: 2, message: "panic: version does not exist"}}, targets: [nodes-1], at: 15m, endedBy: [restore]}
expect: alert
mayRepair: true
causes: [DataCorrupt]
---
name: cometbft-falls-behind-fast-chain
about: With blocks every half second a node falls behind, and only a restart takes it back to block sync.
source: https://github.com/cometbft/cometbft/issues/3340
network: {family: CometBFT, blockTime: 500ms, references: 2}
workloads:
- {name: node}
events:
- {fault: lagging, endedBy: [restart]}
expect: repair
causes: [Behind]
---
name: bnb-app-hash-panic
about: A node computes another app hash than the chain and panics at that height. An earlier snapshot ended it.
source: https://github.com/bnb-chain/node-binary/issues/101
network: {family: CometBFT, blockTime: 400ms, references: 2}
workloads:
- {name: node}
events:
- fault: {crashLoop: {exitCode: 2, message: Wrong Block.Header.AppHash}}
  endedBy: [restore]
expect: alert
mayRepair: true
causes: [WrongState]
---
name: botanix-unannounced-release
about: A node misses a release that was not announced, rejects a block for its app hash, and keeps running.
source: https://github.com/botanix-labs/botanix-testnet/issues/12
# It took the new image and a resync together; a snapshot alone failed at the same height.
network: {family: CometBFT, references: 2}
workloads:
- {name: node}
events:
- {fault: wrongState, log: "Invalid block err=\"wrong Block.Header.AppHash.\""}
expect: alert
causes: [WrongState, UpgradeNeeded]
---
name: heimdall-without-rest-server
about: A new node never syncs, because the REST process that it needs was not started.
source: https://github.com/0xPolygon/heimdall/issues/817
# Assumed: it answers, says that it syncs, and stands above height 0. The REST process is not simulated.
network: {family: CometBFT, references: 2}
workloads:
- {name: node, new: true}
events:
- {fault: {stalled: {syncing: true}}, endedBy: [configuration]}
expect: alert
causes: [Configuration, Partner, Stalled]
---
name: horcrux-invalid-combined-signature
about: A validator with a threshold signer misses hundreds of blocks in a row, until two of three cosigners are restarted.
source: https://github.com/amygdala-labs/horcrux/issues/255
# Left out: horcrux's metrics. Only a cosigner logs that the combined signature is not valid, and it has no fault here.
# Its repair takes the restart of members of a threshold that look well.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
- {name: cosigners, role: Signer, pods: 3}
events:
- fault: missesDuties
  targets: [validator-0]
  endedBy: [restart]
  restartOf: [cosigners-0, cosigners-1]
expect: repair
causes: [Partner]
---
name: tmkms-connection-dies
about: The connection between a validator and its remote signer dies, and works again only when both are restarted.
source: https://github.com/iqlusioninc/tmkms/issues/215
# Assumed: the validator's head stands, as in other reports of this log line. The signer shows no error.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
- {name: signer, role: Signer}
events:
- fault: stalled
  targets: [validator-0]
  log: "SignerListener: Ping timeout"
  endedBy: [restart]
  restartOf: [validator-0, signer-0]
expect: repair
causes: [Partner]
---
name: gaia-validator-votes-nil
about: A validator, probably overloaded, votes only for nil. A restart helps for 50 to 200 blocks.
source: https://github.com/iqlusioninc/tmkms/issues/490
# Left out: commits show these votes as nil. Here they are absent.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
- {name: signer, role: Signer}
events:
- {fault: missesDuties, targets: [validator-0], log: "signed PreCommit:<nil>", endedBy: [restart], returnsAfter: 10m}
expect: repair
causes: [Stalled, Key]
for: 1h
---
name: exchain-stops-below-the-head
about: A node stops each time its fast sync comes close to the head. Turning fast sync off ended it.
source: https://github.com/okx/exchain/issues/980
# A restart lets it catch up once more. Assumed: it then stops within a minute, and says that it syncs.
network: {family: CometBFT, blockTime: 4s, references: 2}
workloads:
- {name: node}
events:
- {fault: {stalled: {syncing: true}}, endedBy: [restart, configuration], returnsAfter: 1m}
expect: alert
causes: [Configuration, Stalled]
for: 1h
---
name: evmos-lags-more-and-more
about: A node falls further and further behind without saying so, and catches up after a restart.
source: https://github.com/evmos/evmos/issues/1558
network: {family: CometBFT, blockTime: 2s, references: 2}
workloads:
- {name: node}
events:
- {fault: lagging, endedBy: [restart]}
expect: repair
causes: [Behind]
---
name: injective-binary-not-switched
about: A sync from genesis passes the height at which the guide changes the binary, and panics on the app hash.
source: https://github.com/InjectiveLabs/injective-chain-releases/issues/3
# Other releases did not help once the height was passed: it took a new sync with --halt-height.
# Left out: the sync up to that height.
network: {family: CometBFT, blockTime: 2s, references: 2}
workloads:
- {name: node}
events:
- fault: {crashLoop: {exitCode: 2, message: "panic: Failed to process committed block (...): wrong Block.Header.AppHash."}}
  endedBy: [configuration]
  damagesData: true
expect: alert
causes: [WrongState, UpgradeNeeded]
---
name: juno-starts-for-an-hour
about: A new node seems to hang at its start, and opens its port after an hour.
source: https://github.com/CosmosContracts/juno/issues/291
# Shortened: the very first start took six hours, and later ones an hour.
network: {family: CometBFT, references: 2}
workloads:
- {name: node, new: true}
events:
- {fault: starting, lasts: 1h}
expect: wait
causes: [Starting]
for: 80m
---
name: celestia-many-validators-miss
about: Many validators miss blocks for 84 minutes, and then it passes. No cause was found.
source: https://github.com/celestiaorg/celestia-app/issues/3080
# Left out: the misses of the other validators, which tell that the fault is the network's. Here it misses every block.
network: {family: CometBFT, blockTime: 12s, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: missesDuties, lasts: 84m}
expect: wait
causes: [Stalled, Key]
for: 100m
---
name: tendermint-app-ahead-of-block-store
about: After a stop the application is ahead of the block store, and the node no longer starts.
source: https://github.com/bigchaindb/bigchaindb/issues/2709
network: {family: CometBFT, references: 2}
workloads:
- {name: node}
events:
- fault: {crashLoop: {message: "Error during handshake: Error on replay: App block height (124) is higher than core (5)"}}
  endedBy: [restore]
expect: alert
mayRepair: true
causes: [DataCorrupt]
---
name: berachain-falls-behind
about: A node often falls behind, probably over slow calls to its execution client, and catches up after a restart.
source: https://github.com/berachain/beacon-kit/issues/2553
# Left out: the execution client.
network: {family: CometBFT, blockTime: 2s, references: 2}
workloads:
- {name: node}
events:
- {fault: lagging, endedBy: [restart]}
expect: repair
causes: [Behind]
---
name: terra-finds-no-peers
about: A new node has no usable address book, finds no peers, and stays at height 0.
source: https://github.com/terra-money/core/issues/43
# Left out: with an address book, the node went on to a panic of another kind.
network: {family: CometBFT, references: 2}
workloads:
- {name: node, new: true}
events:
- fault: {stalled: {syncing: true, peers: 0, atGenesis: true}}
  log: "Inbound Peer rejected err=\"auth failure: handshake failed: EOF\" module=p2p numPeers=0"
  endedBy: [peers]
expect: alert
mayRepair: true
causes: [Upstream, Configuration]
