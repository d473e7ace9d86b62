# All tasks of the project. `make help` lists them.
#
#   make demo     repairs a hung node among simulated ones; needs only a C compiler and Rust
#   make test     every test that needs no more than that
#   make test-all also the suites on real programs; needs root, Go, Node.js and some Debian packages, and names missing ones
#   make e2e      the installed chart on the local cluster, as in CI; make e2e-full runs all of these, make e2e-failover
#                 those about signers, and make e2e-failover-wasmd the same on a chain that punishes double signing
#   make chains   telemetry of real nodes of other families; make chains-full adds wasmd, Hermes and Lodestar
#   make bench    measures how long a hung node stays hung; make bench-signals measures the cost of telemetry
#   make down     removes the cluster of demo-cluster and e2e

CARGO     ?= cargo
# Go programs and images are cached outside of the checkout, for later runs. Compiled crates are not: two checkouts that
# share them would use each other's.
CACHE     ?= $(or $(MAINSTAY_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/mainstay)
TARGET    := $(or $(CARGO_TARGET_DIR),$(CURDIR)/target)
CLUSTER   := $(TARGET)/debug/examples/cluster
# A separate cluster with two nodes, for tests in which machines fail.
TWO       := MAINSTAY_CLUSTER_DIR=$(CACHE)/cluster-of-two
TWO_NODES := failover::everyday failover::naive failover::machines failover::records failover::handovers failover::story
# Failovers and rerouting on one node. They have deadlines of seconds, which four chains on two cores do not keep.
ONE_NODE  := failover::escalation failover::switch readiness:: reroute::
MEASURES  := failover::times
# The version that upgrades are tested from.
RELEASED  ?= 439a1b0
# The chain of the demonstration: wasmd, which punishes double signing and whose first build takes six minutes, or cometbft.
DEMO_CHAIN ?= wasmd
# Builds an example with the binary, so that shared crates have the same features as in tests. Otherwise cargo builds half of
# them twice.
WITH_TESTS = --example cluster
SUITES    := $(shell sed -n '/^\[\[test\]\]/{n;s/name = "\(.*\)"/\1/p;}' Cargo.toml)
# These check deadlines, and run alone.
TIMED     := gate telemetry
# They need other programs: make test-all.
ON_PROGRAMS := chains kubectl rights
SIMULATED := --test simulation --test decisions --test model
# CI runs the simulated suites once, in `make simulate`: optimised, with more runs and with the tests that are too slow here.
ELSEWHERE ?=
OFFLINE   := $(filter-out $(ON_PROGRAMS) model $(ELSEWHERE),$(SUITES))
# Runs a command, and keeps its output for the report.
SAYING     = bash -o pipefail -c '$(2) 2>&1 | tee $(CACHE)/failover-$(1).log'
# Loads an image with both `mainstay` and the node of a chain, as needed for launchers.
BESIDE     = $(TWO) $(CLUSTER) load-image $$($(CLUSTER) image chain $(1) --beside $(TARGET)/release/mainstay | tail -n 1)
# Concurrent scenarios: each waits most of its time, and runs a chain of seven nodes.
THREADS   ?= 4
PROGRAMS  := $(CACHE)/programs/node_modules
# The CometBFT clients of parity. test-all leaves out 1.x, whose first build takes minutes.
PEERS     ?= peer::
NODE       = $(realpath $(shell command -v node))
ANVIL     := $(PROGRAMS)/@foundry-rs/anvil-linux-amd64/bin/anvil
# Prometheus' own test inputs, from the module of the parser with which ours is compared.
PROMPAGES  = $$(cd tests/cluster/tools/promparse && ls $$(go list -m -f '{{.Dir}}' github.com/prometheus/prometheus)/model/textparse/testdata/*.txt | grep -v om2)
IMAGE     := mainstay:dev
# test-all packs the binary that cargo has built beside the simulated suites. Its dependencies also have the features that tests
# need, such as tokio's test-util; a second build without them takes ten minutes. `make lint` checks that it compiles.
IMAGE_WITH ?=
IMAGE_TAR := $(CACHE)/images/mainstay-dev.tar
NODE_TAR  := $(CACHE)/images/ethereumjs.tar
# Debian's Node.js loads some of its modules from here when it starts.
NODE_PARTS := $(wildcard $(addprefix /usr/share/nodejs/,acorn acorn-walk cjs-module-lexer undici))

.PHONY: help demo demo-cluster demo-failover down test test-computing test-operator test-all test-programs test-simulated release-builds needs lint deny chart api-server control-plane upgrade kubectl scenarios e2e e2e-full e2e-failover e2e-failover-full e2e-failover-wasmd \
  bench ready ready-two crds image launcher fmt \
  parity chains chains-full chains-lodestar programs ethereumjs bench-signals bench-planning bench-foresight bench-scale soak bench-gate bench-dashboard dashboard measure-load measure-reroute measure-failover fuzz model model-failover \
  simulate simulate-one simulate-failover

help: ## Lists all tasks.
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 22

demo: ## Repairs a hung node among simulated ones: no cluster, no root, three minutes including the build.
	$(CARGO) build $(WITH_TESTS) --bin mainstay
	$(TARGET)/debug/mainstay demo --once
	@echo; echo "More scenarios: $(TARGET)/debug/mainstay demo --help"

demo-cluster: needs image ## The same on a real cluster with a real chain; the first build from sources takes half an hour.
	$(CARGO) run --quiet --example demo -- $(IMAGE_TAR)

demo-failover: ready-two ## Fails over from a lost machine whose process keeps signing; draws it with and without protection.
	$(TWO) MAINSTAY_CHAIN=$(DEMO_CHAIN) $(CARGO) test --quiet --test e2e -- --include-ignored --nocapture failover::story

down: launcher ## Removes the local clusters.
	$(CLUSTER) down
	$(TWO) $(CLUSTER) down

test: ## Every test that needs only a C compiler and Rust.
	$(CARGO) test --no-run --lib $(addprefix --test ,$(OFFLINE))
	$(MAKE) --jobs 2 test-computing test-operator
	$(CARGO) test --quiet --test mishaps
	$(CARGO) test --quiet $(addprefix --test ,$(TIMED)) -- --test-threads 8
	@echo "skipped: the suites on real programs and the model checker (make test-all)"

test-computing:
	nice $(CARGO) test --quiet --lib $(addprefix --test ,$(filter-out $(TIMED) control_plane mishaps outside,$(OFFLINE)))

test-operator:
	$(CARGO) test --quiet --test control_plane -- --test-threads 16
	$(CARGO) test --quiet --test outside -- --test-threads 4

test-all: needs ## The suites on real programs: API server, kubectl, Helm, chains, and a local cluster.
	$(MAKE) --jobs 2 test-programs test-simulated
	$(MAKE) e2e IMAGE_WITH="$(SIMULATED)"

# What the later suites need, built while the earlier ones wait for their programs.
release-builds:
	nice -n 19 $(CARGO) test --quiet --release --no-run $(SIMULATED)

test-simulated: release-builds
	nice -n 19 $(MAKE) simulate

test-programs:
	$(MAKE) chart
	$(MAKE) dashboard
	$(MAKE) control-plane
	$(MAKE) kubectl
	$(MAKE) scenarios
	$(MAKE) parity PEERS=peer::cometbft_node
	$(MAKE) chains

needs:
	@tests/cluster/needs.sh

lint: ## Checks the format and runs clippy with pedantic lints.
	$(CARGO) fmt --check
	$(CARGO) clippy --quiet --all-targets -- -D warnings
	$(CARGO) check --quiet --bin mainstay

deny: ## Checks licences, bans and sources of all dependencies.
	test -x $(CACHE)/tools/bin/cargo-deny || $(CARGO) install --quiet --locked --root $(CACHE)/tools cargo-deny
	PATH=$(CACHE)/tools/bin:$$PATH $(CARGO) deny check bans licenses sources

chart: launcher ## Tests what the chart renders, and its permissions.
	$(CLUSTER) build
	HELM=$$($(CLUSTER) tool helm) $(CARGO) test --quiet --test chart -- --include-ignored
	$(CARGO) test --quiet --test docs -- --ignored

dashboard: ## Tests the dashboard in Chromium, and the alerts and boards with Prometheus.
	$(CARGO) build $(WITH_TESTS) --bin mainstay
	promtool check rules charts/mainstay/files/alerts.yaml
	promtool test rules tests/alerts.yaml
	cd tests/dashboard && npm ci --ignore-scripts --no-audit --no-fund --silent
	node tests/dashboard/boards.mjs $(TARGET)/debug/mainstay
	node tests/dashboard/browser.mjs $(TARGET)/debug/mainstay

kubectl: launcher ## Tests kubectl with the API server of the demonstration.
	$(CLUSTER) build
	KUBECTL=$$($(CLUSTER) tool kubectl) $(CARGO) test --quiet --test kubectl -- --include-ignored

scenarios: ## Runs all scenarios of `mainstay demo`, and kills the operator at each of its writes.
	$(CARGO) test --quiet --test mishaps -- --ignored --nocapture

api-server: launcher
	$(CLUSTER) build
	mkdir -p $(CACHE)/assets
	ln -sf $$(command -v etcd) $$(dirname $$($(CLUSTER) tool kubectl))/kube-apiserver $(CACHE)/assets/

control-plane: api-server ## Tests the operator with the real API server.
	HELM=$$($(CLUSTER) tool helm) KUBEBUILDER_ASSETS=$(CACHE)/assets $(CARGO) test --quiet --test control_plane -- --include-ignored --test-threads 4 --skip a_thousand_pods --skip upgrade:: --skip scale::

e2e: ready ## Tests the installed chart on the local cluster with real chains.
	$(CARGO) test --test e2e -- --include-ignored --test-threads $(THREADS) --skip killed_at_every_step --skip a_wedge_that_comes_back $(MEASURES:%=--skip %) $(TWO_NODES:%=--skip %) $(ONE_NODE:%=--skip %)
	$(CARGO) test --test e2e -- --include-ignored --test-threads 2 $(ONE_NODE)
	HELM=$$($(CLUSTER) tool helm) $(CARGO) test --quiet --test rights -- --include-ignored
	$(MAKE) e2e-failover

e2e-full: ready ethereumjs ## The same, with operators killed at every step and a permanent fault: over half an hour.
	$(CLUSTER) load-image $(NODE_TAR)
	$(CARGO) test --test e2e -- --include-ignored --test-threads $(THREADS) $(MEASURES:%=--skip %) $(TWO_NODES:%=--skip %) $(ONE_NODE:%=--skip %)
	$(CARGO) test --test e2e -- --include-ignored --test-threads 2 $(ONE_NODE)
	HELM=$$($(CLUSTER) tool helm) $(CARGO) test --quiet --test rights -- --include-ignored
	$(MAKE) e2e-failover-full

e2e-failover: ready-two ## Failovers of a signer between two nodes, as in CI, and the control experiments without protection.
	$(TWO) $(CARGO) test --test e2e -- --include-ignored --test-threads 1 failover::everyday failover::naive

e2e-failover-full: ready-two ## The same with all faults, on both kinds of chain, and a raw report in the cache folder: an hour and a quarter.
	$(call BESIDE,cometbft)
	$(call SAYING,cometbft,$(TWO) $(CARGO) test --test e2e -- --include-ignored --nocapture --test-threads 1 $(TWO_NODES))
	$(MAKE) e2e-failover-wasmd
	tests/e2e/failover/report.sh CometBFT $(CACHE)/failover-cometbft.log wasmd $(CACHE)/failover-wasmd.log > $(CACHE)/failover-report.md

e2e-failover-wasmd: ready-two ## All failovers on a Cosmos SDK chain; the first build of wasmd takes six minutes.
	$(call BESIDE,wasmd)
	$(call SAYING,wasmd,$(TWO) MAINSTAY_CHAIN=wasmd $(CARGO) test --test e2e -- --include-ignored --nocapture --test-threads 1 $(TWO_NODES))

bench: ready ## Measures the time from a hung node to its removal, twenty times.
	$(CARGO) run --quiet --example healing

measure-reroute: ready ## Measures the time from a firing rule to the last new connection, a hundred times.
	$(CARGO) run --quiet --example rerouting

measure-failover: ready-two ## Measures the time from a failover decision to the next signer's first signature.
	$(TWO) $(CARGO) test --quiet --test e2e -- --include-ignored --nocapture failover::times

measure-load: api-server ## Measures the operator's load with a thousand pods, on the API server in memory and the real one.
	$(CARGO) build --release --bin mainstay
	MAINSTAY_PROGRAM=$(TARGET)/release/mainstay $(CARGO) test --quiet --test control_plane -- --ignored --nocapture a_thousand_pods
	MAINSTAY_PROGRAM=$(TARGET)/release/mainstay KUBEBUILDER_ASSETS=$(CACHE)/assets \
		$(CARGO) test --quiet --test control_plane -- --ignored --nocapture a_thousand_pods

# With the chart's settings of the allocator.
TUNABLES = $(shell grep -o 'glibc\.malloc.*' charts/mainstay/templates/_helpers.tpl)
AT_SCALE = ulimit -n 16384; GLIBC_TUNABLES=$(TUNABLES) KUBEBUILDER_ASSETS=$(CACHE)/assets $(CARGO) test --quiet --release --test control_plane -- --ignored --nocapture

bench-scale: api-server bench-planning ## Measures 1,000, 3,000 and 10,000 pods on the real API server, beside Prometheus.
	$(AT_SCALE) scale::growth

soak: api-server ## An hour of faults at 10,000 pods; ROUNDS=4 for a quarter of it.
	$(AT_SCALE) scale::soak

upgrade: api-server ## Lets the released version and this one take over from each other, on the real API server.
	git worktree add --force --detach $(CACHE)/released $(RELEASED)
	cd $(CACHE)/released && CARGO_TARGET_DIR=$(CACHE)/released/target $(CARGO) build --bin mainstay
	MAINSTAY_RELEASED=$(CACHE)/released/target/debug/mainstay HELM=$$($(CLUSTER) tool helm) KUBEBUILDER_ASSETS=$(CACHE)/assets \
		$(CARGO) test --quiet --test control_plane -- --ignored upgrade::

parity: launcher ## Compares our parser of metrics with that of Prometheus, and tests our signer with CometBFT's client.
	PROMPARSE=$$($(CLUSTER) tool promparse | tail -n 1) PAGES=$(PROMPAGES) $(CARGO) test --quiet --test telemetry -- --include-ignored parity
	$(CARGO) test --quiet --test gate -- --ignored $(PEERS)

chains: launcher programs ## Tests telemetry with real programs that build quickly: geth, anvil, EthereumJS, Prometheus, VictoriaMetrics.
	PROGRAM_GETH=$$($(CLUSTER) tool geth | tail -n 1) PROGRAM_ANVIL=$(ANVIL) PROGRAM_ETHEREUMJS=$(PROGRAMS)/.bin/ethereumjs \
	PROGRAM_PROMETHEUS=$$(command -v prometheus) PROGRAM_VICTORIA_METRICS=$$(command -v victoria-metrics) \
	$(CARGO) test --test chains -- --include-ignored --test-threads $(THREADS) --skip cosmos:: --skip lodestar::

chains-full: launcher programs ## The same with wasmd, Hermes and Lodestar, whose first build takes a quarter of an hour.
	test -x $(CACHE)/tools/bin/hermes || $(CARGO) install --quiet --locked --root $(CACHE)/tools \
		--version 1.10.4 --bin hermes ibc-relayer-cli
	PROGRAM_GETH=$$($(CLUSTER) tool geth | tail -n 1) PROGRAM_ANVIL=$(ANVIL) PROGRAM_ETHEREUMJS=$(PROGRAMS)/.bin/ethereumjs \
	PROGRAM_PROMETHEUS=$$(command -v prometheus) PROGRAM_VICTORIA_METRICS=$$(command -v victoria-metrics) \
	PROGRAM_WASMD=$$($(CLUSTER) tool wasmd | tail -n 1) \
	PROGRAM_HERMES=$(CACHE)/tools/bin/hermes \
	$(CARGO) test --test chains -- --include-ignored --test-threads $(THREADS) --skip lodestar::
	$(MAKE) chains-lodestar

# snappy is the only native module that Lodestar needs and that comes without a binary.
chains-lodestar: ## Tests telemetry of a Lodestar beacon node, and the handover of a key between its validator clients.
	mkdir -p $(CACHE)/lodestar
	cp tests/chains/lodestar/package.json tests/chains/lodestar/package-lock.json $(CACHE)/lodestar/
	cd $(CACHE)/lodestar && (cmp -s package-lock.json installed || (npm ci --ignore-scripts --no-audit --no-fund \
		&& npm_config_build_from_source=true npm_config_nodedir=$(dir $(NODE)).. npm rebuild snappy && cp package-lock.json installed))
	PROGRAM_NODE=$(NODE) PROGRAM_LODESTAR=$(CACHE)/lodestar/node_modules/.bin/lodestar \
	$(CARGO) test --test chains -- --include-ignored --test-threads 2 lodestar::

programs: ## Installs anvil and EthereumJS outside of the checkout.
	mkdir -p $(CACHE)/programs
	cp tests/chains/programs/package.json tests/chains/programs/package-lock.json $(CACHE)/programs/
	cd $(CACHE)/programs && (cmp -s package-lock.json installed || (npm ci --ignore-scripts --no-audit --no-fund && cp package-lock.json installed))

bench-signals: launcher ## Measures the speed of the parser and the cost of telemetry, compared with Prometheus.
	PROMPARSE=$$($(CLUSTER) tool promparse | tail -n 1) $(CARGO) run --quiet --release --example exposition -- $(PROMPAGES)
	PROMETHEUS=$$(command -v prometheus) $(CARGO) run --quiet --release --example scraping

bench-planning: ## Measures the time to decide after a breach of 500 among 10,000 targets.
	$(CARGO) run --quiet --release --example planning

bench-foresight: ## Measures anomaly detection and forecasts beside rivals; SERIES=folder of recordings for the accuracy.
	$(CARGO) build --quiet --release --bin mainstay --example foresight
	$(TARGET)/release/examples/foresight $(if $(SERIES),$$(find $(SERIES) -name '*.csv'))
	$(TARGET)/release/mainstay demo --scenario disk --runs 1000
	$(TARGET)/release/mainstay demo --scenario jail --runs 1000

bench-dashboard: ## Measures the dashboard and the metrics with 10,000 targets.
	$(CARGO) build --release --bin mainstay
	MAINSTAY=$(TARGET)/release/mainstay $(CARGO) run --quiet --release --example dashboard

bench-gate: ## Measures the signer's latency and memory; AT_WORK=3600 measures memory after an hour.
	AT_WORK=$(AT_WORK) $(CARGO) test --release --test gate -- --ignored --nocapture measured

fuzz: ## Tests every parser with a million broken responses: a few minutes.
	FUZZ_ANSWERS=1000000 $(CARGO) test --release --test telemetry -- --nocapture broken_answers

simulate: ## Seeded simulations of a chain and a cluster, and a model check of two operators; RUNS=100000 for all.
	RUNS=$(or $(RUNS),5000) $(CARGO) test --release $(SIMULATED) -- --nocapture

model: ## Model-checks the ledger protocol: takes minutes and gigabytes.
	MODEL=wide $(CARGO) test --release --test model two_operators -- --nocapture

model-failover: ## Model-checks the failover protocol: millions of states, takes minutes and gigabytes.
	MODEL=wide $(CARGO) test --release --test failover -- --include-ignored --skip simulation:: --nocapture --test-threads 1

simulate-one: ## Shows one simulated run and one simulated failover, step by step: SEED=7
	SEED=$(or $(SEED),7) $(CARGO) test --release --test simulation --test failover -- --ignored --nocapture one_run

simulate-failover: ## Simulates seeded random failovers, with the distribution of their times; RUNS=1000 for fewer.
	RUNS=$(or $(RUNS),100000) $(CARGO) test --release --test failover -- --include-ignored --skip one_run --nocapture --test-threads 1 simulation::

ready-two: image
	$(TWO) $(CLUSTER) up --nodes 2
	$(TWO) $(CLUSTER) load-image $(IMAGE_TAR)
	$(TARGET)/release/mainstay crds | $(TWO) $(CLUSTER) kubectl apply --server-side --force-conflicts -f -

ready: image
	$(CLUSTER) up
	$(CLUSTER) load-image $(IMAGE_TAR)
	$(TARGET)/release/mainstay crds | $(CLUSTER) kubectl apply --server-side --force-conflicts -f -
	$(CARGO) build --quiet --example liar

crds: ## Writes the custom resource definitions, and copies them into the chart.
	$(CARGO) build --quiet $(WITH_TESTS) --bin mainstay
	$(TARGET)/debug/mainstay crds --out crds
	rm -f charts/mainstay/files/crds/*.yaml
	cp crds/*.yaml charts/mainstay/files/crds/

image: launcher ## Builds the operator's image as an archive, without a container engine.
	$(CARGO) build --quiet --release --bin mainstay $(IMAGE_WITH)
	mkdir -p $(dir $(IMAGE_TAR))
	$(CLUSTER) image program --bin $(TARGET)/release/mainstay --name $(IMAGE) --out $(IMAGE_TAR)
	@echo "$(IMAGE) is in $(IMAGE_TAR)"
	@echo "  kind:        kind load image-archive $(IMAGE_TAR)"
	@echo "  k3s:         sudo k3s ctr images import $(IMAGE_TAR)"
	@echo "  a registry:  skopeo copy docker-archive:$(IMAGE_TAR) docker://registry.example.org/mainstay:0.1.0"

ethereumjs: launcher programs ## Builds an image of EthereumJS with this machine's Node.js.
	$(CLUSTER) image program --bin $$(readlink -f $$(command -v node)) --with $(PROGRAMS):/node_modules \
		$(foreach part,$(NODE_PARTS),--with $(part):$(part)) --name mainstay.test/ethereumjs:dev --out $(NODE_TAR)

launcher:
	$(CARGO) build --quiet --example cluster

fmt: ## Formats the code.
	$(CARGO) fmt
