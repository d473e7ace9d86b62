name: op-challenger
readFrom: ethereum-optimism/optimism 06c34aa
programs: [op-challenger]
signs: Always
remark: "it holds a key, and no source of Mainstay shows its work: write a policy with a source `scrape` and rules of your own"
