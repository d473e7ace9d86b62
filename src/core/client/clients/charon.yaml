name: Charon
readFrom: ObolNetwork/charon 1.11.0-rc3
programs: [charon]
signs: Always
remark: it signs as one of a threshold, which Mainstay does not know and could break by a restart
