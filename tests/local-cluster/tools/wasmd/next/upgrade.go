// The next release of wasmd: the same command, with a handler for the upgrade "v2". The other files of this package are
// those of wasmd's own cmd/wasmd, which the build adds by an overlay.
package main

import (
	"github.com/CosmWasm/wasmd/app"
	"github.com/CosmWasm/wasmd/app/upgrades/noop"
)

func init() {
	app.Upgrades = append(app.Upgrades, noop.NewUpgrade("v2"))
}
