name: Dirk
readFrom: attestantio/dirk 0e84fe3
programs: [dirk]
signs: Always
remark: it signs as one of a threshold, which Mainstay does not know and could break by a restart
