name: op-proposer
readFrom: ethereum-optimism/optimism 18879cb
programs: [op-proposer]
signs: Always
remark: "it holds a key, and no source of Mainstay shows its work: write a policy with a source `scrape` and rules of your own"
