//! The command lines of a rollup's programs. They run in the folder of the genesis files.

pub const L1: &str = "op-geth --dev --dev.period=6 --cache=16 --ipcdisable --http --http.addr=0.0.0.0";

pub const OP_GETH: &str = "op-geth --nodiscover --maxpeers=0 --nat=none --cache=16 --syncmode=full --ipcdisable --http \
                           --http.api=eth,net,web3,debug --http.addr=0.0.0.0 --authrpc.addr=0.0.0.0 --authrpc.jwtsecret=jwt";

pub const OP_NODE: &str = "op-node --rollup.config=rollup.json --rollup.l1-chain-config=l1-chain.json --l1.beacon.ignore \
                           --l1.trustrpc --l2.enginekind=geth --l2.jwt-secret=jwt --rpc.addr=0.0.0.0 --rpc.port=9545 \
                           --rpc.enable-admin";

/// More flags for the op-node of the sequencer.
pub const SEQUENCING: &str = "--sequencer.enabled --sequencer.l1-confs=0 \
                              --p2p.sequencer.key=0000000000000000000000000000000000000000000000000000000000000001";
/// The address of that key.
pub const SEQUENCER_ADDRESS: &str = "7e5f4552091a69125d5dfcb7b8c2659029395bdf";

/// More flags for an op-node with peers. Without a boot node of ours it looks up public ones, even without discovery.
pub const PEERING: &str = "--p2p.no-discovery --p2p.peerstore.path=memory --p2p.discovery.path=memory --p2p.bootnodes=enode://\
                           79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798\
                           483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8@127.0.0.1:1";
