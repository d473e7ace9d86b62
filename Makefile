# `make help` lists the tasks. `demo` and `test` need only Rust and a C compiler. The others install programs into the cache
# (scripts/common.sh), and name what they cannot install.

# Arguments of tasks. They are set here, so that the environment cannot set them by accident.
CRATE  =
FILTER =
NAME   =
# The chain of demo-failover: wasmd, which punishes double signing and whose first build takes six minutes, or cometbft.
DEMO_CHAIN ?= wasmd

BINARY = $(or $(CARGO_TARGET_DIR),target)/debug/mainstay

# Many tests wait most of their time, so more run at once than there are cores.
TEST_ARGUMENTS = --no-fail-fast -- --quiet --test-threads 6 $(FILTER)

.PHONY: help demo demo-cluster demo-failover down image dist test test-simulated acceptance release-check suites suite test-slow test-long bench lint generate site pictures record-faults

help: ## Lists the tasks.
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' Makefile | expand -t 23

demo: ## Repairs a hung node among simulated ones, without a cluster.
	@# A first build is quicker if it is not incremental. With --workspace, `make test` reuses the dependencies.
	CARGO_INCREMENTAL=0 cargo build --workspace --bin mainstay
	$(BINARY) demo --once
	@echo; echo "More scenarios: $(BINARY) demo --help"

demo-cluster: ## The same with a real chain on a local cluster; needs Linux and root.
	scripts/with cluster-programs debug-examples debug-image -- sh -c '"$$TARGET/debug/examples/demo" "$$IMAGE_ARCHIVE"'

demo-failover: ## Fails over from a lost machine whose validator keeps signing, with and without protection.
	MAINSTAY_CHAIN=$(DEMO_CHAIN) scripts/with $(DEMO_CHAIN) two-nodes -- \
		cargo test --quiet --workspace --test e2e -- --ignored --nocapture cluster::failover::demo::

down: ## Removes the local clusters.
	@scripts/down

image: ## Builds the image mainstay:dev as an archive, without a container engine.
	@scripts/image

dist: ## Builds all files of a release into dist/. ARCHES=amd64: only for this one. IMAGE=registry.example.org/mainstay.
	@scripts/dist

test: ## Runs the quick tests, which need no other program. CRATE=core FILTER=guard: some unit tests of one crate.
ifdef CRATE
	@# The two other packages select the features of the whole workspace, so that no dependency is rebuilt.
	cargo test --lib -p $(patsubst mainstay-cli,mainstay,mainstay-$(CRATE)) -p mainstay-benches -p mainstay-simulation-tests -- $(FILTER)
else
	cargo test --workspace --tests $(TEST_ARGUMENTS)
endif

test-simulated: ## Runs drills, random fleets and models, optimised. FILTER=word: only the tests with this word in their names.
	cargo test --config .config/optimised.toml --workspace --test simulation --no-fail-fast -- --quiet $(FILTER)

acceptance: ## Runs all scenarios on real programs; needs Linux and root. NAME=word: some, on a cluster that stays up.
	@scripts/acceptance $(NAME)

release-check: lint test test-simulated acceptance ## Runs every test that exists: hours.
	@scripts/suites check
	@scripts/suites run-all always slow long

suites: ## Lists the suites of .ci/suites, which need other programs or more time.
	@scripts/suites list

suite: ## Runs one suite: NAME=chart. FILTER=word: only the tests with this word in their names.
	@scripts/suites run "$(NAME)" $(FILTER)

test-slow: ## Runs the slow suites: an hour and a half.
	@scripts/suites run-all slow

test-long: ## Runs the long suites: hours.
	@scripts/suites run-all long

bench: ## Runs a measurement: NAME=signer. `make suites` lists them.
	@scripts/suites run "bench-$(NAME)"

lint: ## Checks the format, clippy's pedantic lints, licences, shell scripts and workflows.
	cargo fmt --all --check
	scripts/with shellcheck -- shellcheck --external-sources .ci/run scripts/* examples/validator-failover/copy-token $$(git ls-files 'tests/*.sh')
	scripts/with actionlint -- actionlint
	scripts/with cargo-deny -- cargo deny check bans licenses sources
	cargo clippy --quiet --workspace --all-targets --keep-going -- -D warnings
	@# What users build has none of the features that tests enable.
	cargo check --quiet --bin mainstay

generate: ## Writes the CRDs and the generated pages of docs/.
	@scripts/generate

site: ## Builds the manual as a site with search, into target/site.
	@scripts/site

record-faults: ## Damages real programs, and records what they do; needs Linux and root. NAME=geth: only this one.
	scripts/with launcher $(filter lodestar hermes,$(or $(NAME),lodestar hermes)) -- \
		sh -c '"$$TARGET/debug/examples/cluster" record-faults $(NAME)'

pictures: ## Draws the pictures of README from a drill, in Chromium.
	@scripts/suites run bench-pictures
