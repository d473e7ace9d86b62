name: Pyth's price pusher
readFrom: pyth-network/pyth-crosschain 0169fd7
kind: Pyth
programs: [price-pusher, xc-price-pusher]
port: 9090
killIsSafe: "apps/price_pusher/src/controller.ts (7c915eb): it compares live prices, and stores nothing"
