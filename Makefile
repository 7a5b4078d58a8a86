# Run `make help` to list the targets.
SHELL := /bin/bash
CARGO := cargo
TARGET := $(or $(CARGO_TARGET_DIR),target)
ARGS ?=

SERVERS := wcdn-dev wcdn-node wcdn-control-plane
PROGRAMS := $(SERVERS) wcdn wcdn-image
# `make run` enables the same features as the tests, so they share one build.
DEBUG_BUILD_FLAGS := --locked --features wcdn-dev/as-tested
TEST_BUILD := build $(DEBUG_BUILD_FLAGS) --workspace

# With huge pages, where Linux has them, the compiler is quicker: its tables are gigabytes.
COMPILE := $(if $(wildcard /sys/kernel/mm/transparent_hugepage),MALLOC_CONF=thp:always )$(CARGO)

TEST := CARGO="$(CARGO)" COMPILE="$(COMPILE)" scripts/test

# Lints and documentation see the crates through one program, so that each is checked once for both.
LINTED := RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings RUSTDOCFLAGS=-Dwarnings

BUILD_CLI := $(COMPILE) $(TEST_BUILD) --bin wcdn

# Optimized builds keep the entropy source that .cargo/config.toml disables.
RELEASE_COMPILE := AWS_LC_SYS_NO_JITTER_ENTROPY=0 $(COMPILE)

# With cgroup v2, the `browsers` benchmark must be the only process in a delegated cgroup, so it cannot share make's.
HAS_SYSTEMD_CGROUP_V2 := $(and $(wildcard /sys/fs/cgroup/cgroup.controllers),$(wildcard /run/systemd/system))
SYSTEMD_SCOPE = systemd-run $(if $(filter 0,$(shell id -u)),,--user )--scope --quiet -p Delegate=yes
BENCH = $(if $(HAS_SYSTEMD_CGROUP_V2),$(SYSTEMD_SCOPE) )"$(TARGET)/release/wcdn-bench"

.DEFAULT_GOAL := help
.PHONY: help dashboard run build test test-all test-unit test-fleet test-clients test-deploy test-timed upgrade check references bench bench-all fuzz release require-cargo

help: ## list the targets
	@grep -E '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## /  make \1\t/' | expand -t 21

require-cargo:
	@command -v $(CARGO) >/dev/null || { echo "cargo is missing; install Rust with rustup (https://rustup.rs) or your distribution's package"; exit 1; }

# The control plane takes the pages in that are there when it is built; without Node it has none.
dashboard: ## build the web dashboard
	@dashboard/scripts/make build

run: require-cargo dashboard ## build and run three local regions with a Walrus simulator; ARGS="--help" lists options
	@scripts/estimate
	$(COMPILE) build $(DEBUG_BUILD_FLAGS) $(PROGRAMS:%=-p %) $(SERVERS:%=--bin %)
	@scripts/link-programs $(SERVERS)
	@COMPILE="$(COMPILE)" scripts/build-cli $(DEBUG_BUILD_FLAGS) $(PROGRAMS:%=-p %) & exec "$(TARGET)/debug/wcdn-dev" $(ARGS)

build: require-cargo dashboard ## build optimized binaries into target/release
	$(RELEASE_COMPILE) build --release --locked $(PROGRAMS:%=-p %)

test: require-cargo ## run the four tiers of tests below; ARGS=purge runs only tests that match "purge"
	@$(TEST) all $(ARGS)

test-all: require-cargo ## run `make test`, unless it has passed on these sources, then the extended tests
	@$(TEST) extended $(ARGS)

test-unit: require-cargo ## run the tests that need only cargo
	@$(TEST) unit $(ARGS)

test-fleet: require-cargo ## test edges and control planes together, with Redis and PostgreSQL
	@$(TEST) fleet $(ARGS)

test-clients: require-cargo ## test the dashboard, the SDKs and third-party clients
	@$(TEST) clients $(ARGS)

test-deploy: require-cargo ## test the Helm chart, images, packages and the lab
	@$(TEST) deploy $(ARGS)

test-timed: require-cargo ## check documented time limits and run scale tests at full size; needs an idle host
	@WCDN_BENCH=1 RUST_TEST_THREADS=1 NEXTEST_TEST_THREADS=1 $(TEST) fleet ::timed_
	@WCDN_BENCH=1 RUST_TEST_THREADS=1 NEXTEST_TEST_THREADS=1 $(TEST) deploy ::timed_

upgrade: require-cargo ## test a rolling upgrade under load from an older commit; set FROM=<commit>
	@scripts/install deploy
	CARGO="$(CARGO)" scripts/upgrade "$(FROM)"
	$(COMPILE) $(TEST_BUILD) --tests $(PROGRAMS:%=--bin %)
	WCDN_OLDER="$(abspath $(TARGET))/upgrade/older" \
	$(CARGO) test $(DEBUG_BUILD_FLAGS) --workspace --test deploy -- --ignored --nocapture an_older_version

check: require-cargo ## check formatting, lints, docs, file lengths and generated files
	$(CARGO) fmt --all --check
	@scripts/file-lengths
	@scripts/phase "dashboard lints" dashboard/scripts/make check --needed
	@python3 libs/python/generate.py --check
ifdef SHARED_BUILD # Set by .ci/run, whose compiler is Clippy.
	@scripts/phase "dashboard build" dashboard/scripts/make build --needed
	scripts/phase "build with Clippy" env $(COMPILE) $(TEST_BUILD) --bins --tests --bench '*'
	scripts/phase "OTLP build with Clippy" env $(COMPILE) build --locked --workspace --features wcdn-daemon/otlp --test otlp
	scripts/phase "OTLP documentation" env RUSTDOC=$(CURDIR)/scripts/rustdoc-check $(CARGO) test --locked -p wcdn-daemon --features otlp --doc
else
	scripts/phase Clippy env $(LINTED) $(COMPILE) check $(DEBUG_BUILD_FLAGS) --workspace --features wcdn-daemon/otlp --all-targets
	scripts/phase rustdoc env $(LINTED) $(COMPILE) doc $(DEBUG_BUILD_FLAGS) --workspace --features wcdn-daemon/otlp --no-deps
	scripts/phase "CLI build" env $(BUILD_CLI)
endif
	@scripts/references --check
	@scripts/phase "Python and shell lints" scripts/lint

references: require-cargo ## regenerate the CLI, configuration and Helm values references
	$(BUILD_CLI)
	@scripts/references

bench: require-cargo ## compare WCDN with other servers and check its performance targets; takes about 35 minutes
	@scripts/install bench
	$(RELEASE_COMPILE) build --release --locked $(PROGRAMS:%=-p %) -p wcdn-bench
	$(BENCH) $(ARGS)

bench-all: require-cargo ## run the microbenchmarks, every benchmark scenario and the timed tests; takes about five hours
	$(RELEASE_COMPILE) bench --locked -p wcdn-bench
	@$(MAKE) bench ARGS="--all $(ARGS)"
	@$(MAKE) test-timed

# First what the coverage leads to, FUZZ_SECONDS for each target. Then the properties, which are tests like
# any other; what they may reject grows with the cases.
fuzz: require-cargo ## fuzz each parser for FUZZ_SECONDS, then run the property tests, the API fuzzer and the renewal model longer
	@scripts/fuzz
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} PROPTEST_MAX_GLOBAL_REJECTS=1000000 WCDN_MODEL_SEEDS=$${WCDN_MODEL_SEEDS:-500} \
	$(RELEASE_COMPILE) test --locked --release --no-fail-fast --lib -p wcdn-types -p wcdn-proto -p wcdn-walrus -p wcdn-ipfs -p wcdn-site -p wcdn-crypto -p wcdn-gossip -p wcdn-daemon -p wcdn-disk -p wcdn-transport -p wcdn-node \
		-p wcdn-control-plane-config -p wcdn-control-plane-store -p wcdn-control-plane-core -p wcdn-control-plane-grpc -p wcdn-control-plane-rest -p wcdn-control-plane-s3 -p wcdn-control-plane-backup
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} $(RELEASE_COMPILE) test --locked --release --no-fail-fast --bins -p wcdn
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} $(RELEASE_COMPILE) test --locked --release --no-fail-fast --tests -p wcdn-encoding
	@WCDN_API_FUZZ_EXAMPLES=$${WCDN_API_FUZZ_EXAMPLES:-8} $(TEST) clients openapi::a_fuzzer
	@# A few seeds at a time, to stay within the time limit of a test.
	@for seeds in $${WCDN_RENEWAL_SEEDS:-2..6 6..10 10..14 14..18 18..22 22..26}; do \
		WCDN_RENEWAL_SEEDS=$$seeds $(TEST) extended renewal_model::extended_ || exit; \
	done
	@WCDN_PROTECTION_SEEDS=$${WCDN_PROTECTION_SEEDS:-4..16} $(TEST) fleet sites::protection_model

release: require-cargo dashboard ## build archives, packages, images and the Helm chart; ARGS="--arch arm64" cross-compiles
	@scripts/install release
	scripts/release $(ARGS)
