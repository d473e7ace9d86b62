name: op-conductor
readFrom: ethereum-optimism/optimism 1.16.11
programs: [op-conductor]
remark: it elects the sequencer, and a restart could break its quorum
