name: SSV
readFrom: ssvlabs/ssv 0184f4c
programs: [ssv-node, ssvnode]
signs: Always
remark: it signs as one of a threshold, which Mainstay does not know and could break by a restart
