name: op-batcher
readFrom: ethereum-optimism/optimism 1.16.11
programs: [op-batcher]
signs: Always
remark: "it holds a key, and no source of Mainstay shows its work: write a policy with a source `scrape` and rules of your own"
